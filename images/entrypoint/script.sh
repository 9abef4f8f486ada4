#!/bin/sh
# Renders the configuration templates of this image with GNU envsubst and then
# becomes the app. Every template is handled in a subshell, so that its variables
# do not reach the app.

_cf_say() { printf 'entrypoint: %s\n' "$*" >&2; }

_cf_fail() {
	_cf_status=$1
	shift
	_cf_say "$*"
	exit "$_cf_status"
}

# What cannot be read weighs more than what is missing.
_cf_worse() {
	case $_cf_status in 0 | 78) _cf_status=$1 ;; esac
}

# Sets the variable of the name server from the file $1, unless it has a value.
_cf_name_server() {
	[ -z "${CLUSTERFORM_NAMESERVER-}" ] && [ -r "$1" ] || return 0
	while read -r _cf_key _cf_value _cf_rest || [ -n "$_cf_key" ]; do
		[ "$_cf_key" = nameserver ] && [ -n "$_cf_value" ] || continue
		case $_cf_value in *:*) _cf_value="[$_cf_value]" ;; esac
		CLUSTERFORM_NAMESERVER=$_cf_value
		return
	done <"$1"
}

# Sets the variable $1 from the file that $1_FILE names, unless it has a value.
_cf_read() {
	eval "_cf_value=\${$1-} _cf_path=\${$1_FILE-}"
	[ -z "$_cf_value" ] && [ -n "$_cf_path" ] || return 0
	# With an empty list envsubst copies. The path may be the secret, in the wrong variable.
	{ [ ! -d "$_cf_path" ] && _cf_value=$("$_cf_envsubst" '' <"$_cf_path"); } 2>/dev/null ||
		_cf_fail 66 "template \"$_cf_template\": cannot read the file that $1_FILE names"
	eval "$1=\$_cf_value"
}

# Reads the variables that would be missing from their files.
_cf_read_missing() {
	for _cf_wanted in $_cf_required; do
		eval "_cf_set=\${$_cf_wanted+x} _cf_path=\${${_cf_wanted}_FILE-}"
		[ -n "$_cf_set" ] || [ -z "$_cf_path" ] || _cf_supplied "$_cf_wanted" || _cf_read "$_cf_wanted"
	done
}

# Holds when the operator has mounted the file, alone or in a read-only volume.
_cf_mounted() {
	[ -e "$_cf_target" ] && [ -r /proc/self/mounts ] || return 1
	while read -r _cf_rest _cf_path _cf_rest _cf_value; do
		case "$_cf_path $_cf_value" in "$_cf_target "* | "${_cf_target%/*} ro"*) return 0 ;; esac
	done </proc/self/mounts
	return 1
}

# Ends with a status when the template cannot be read or lacks a variable.
_cf_check() {
	if _cf_mounted; then
		_cf_say "template \"$_cf_template\": $_cf_target is mounted, and stays as it is"
		return
	fi
	[ -f "$_cf_source" ] && [ -r "$_cf_source" ] ||
		_cf_fail 66 "template \"$_cf_template\": cannot read $_cf_source"
	_cf_missing=
	for _cf_name in $_cf_required; do
		eval "_cf_set=\${$_cf_name+x}"
		[ -n "$_cf_set" ] || _cf_supplied "$_cf_name" || _cf_missing="$_cf_missing, $_cf_name"
	done
	[ -z "$_cf_missing" ] ||
		_cf_fail 78 "template \"$_cf_template\": not set and without a default: ${_cf_missing#, }"
}

# Holds when the template has a default of its own wherever it refers to $1, and
# refers to it: then two values of $1 make no difference to what remains.
_cf_supplied() {
	_cf_prepare || return 1
	case $_cf_seen in *" $1 "*) ;; *) return 1 ;; esac
	_cf_one=$(printf '%s' "$_cf_text" | eval "$1=1 \"\$_cf_envsubst\" '\${$1}'")
	_cf_two=$(printf '%s' "$_cf_text" | eval "$1=2 \"\$_cf_envsubst\" '\${$1}'")
	[ "$_cf_one" = "$_cf_two" ]
}

# When the template uses ${NAME:-default} of a listed name, sets _cf_text to the
# template with every such reference made one that envsubst knows, or replaced by
# its default, and _cf_seen to the names. Fails when it uses none.
_cf_prepare() {
	_cf_open='${'
	_cf_newline='
'
	# With an empty list envsubst copies. Some shells complain about NUL bytes.
	{ _cf_text=$("$_cf_envsubst" '' <"$_cf_source"); } 2>/dev/null
	for _cf_used in $_cf_names ''; do
		[ -n "$_cf_used" ] || return 1
		case $_cf_text in *"$_cf_open$_cf_used:-"*) break ;; esac
	done
	{ _cf_text=$(_cf_resolve <"$_cf_source"); } 2>/dev/null
	_cf_seen=${_cf_text##*"$_cf_newline"}
	_cf_text=${_cf_text%"$_cf_newline"*}
}

# Prints the template from its input, references with defaults resolved, and then
# a line with the names of these. A default that takes the place of its reference
# is looked at again, since it may hold references; the variable _cf_empty on both
# sides keeps it from forming a name with what stands there.
_cf_resolve() {
	_cf_seen=' '
	_cf_end=$_cf_newline
	while [ -n "$_cf_end" ]; do
		IFS= read -r _cf_rest || _cf_end=
		_cf_line=
		while :; do
			case $_cf_rest in *"$_cf_open"*) ;; *) break ;; esac
			_cf_head=${_cf_rest%%"$_cf_open"*}
			_cf_rest=${_cf_rest#"$_cf_head$_cf_open"}
			_cf_line=$_cf_line$_cf_head
			_cf_name=${_cf_rest%%[!A-Za-z0-9_]*}
			case " $_cf_names " in
			*" $_cf_name "*) ;;
			*) _cf_name= ;;
			esac
			case $_cf_name$_cf_rest in
			"$_cf_name$_cf_name:-"*) [ -n "$_cf_name" ] ;;
			*) false ;;
			esac && _cf_default "${_cf_rest#"$_cf_name:-"}" || {
				_cf_line=$_cf_line$_cf_open
				continue
			}
			_cf_seen="$_cf_seen$_cf_name "
			eval "_cf_value=\${$_cf_name}"
			if [ -n "$_cf_value" ]; then
				_cf_line="$_cf_line\${$_cf_name}"
				_cf_rest=$_cf_after
			else
				_cf_line="$_cf_line\${_cf_empty}"
				_cf_rest="$_cf_text\${_cf_empty}$_cf_after"
			fi
		done
		printf '%s' "$_cf_line$_cf_rest$_cf_end"
	done
	# The dot keeps the newline before it.
	printf '\n%s.' "$_cf_seen"
}

# Cuts $1 at the brace that ends a default, into _cf_text and _cf_after. Fails
# when there is none.
_cf_default() {
	_cf_after=$1
	_cf_text=
	_cf_depth=1
	while :; do
		case $_cf_after in *'}'*) ;; *) return 1 ;; esac
		_cf_part=${_cf_after%%'}'*}
		_cf_after=${_cf_after#"$_cf_part"'}'}
		_cf_text=$_cf_text$_cf_part
		while :; do
			case $_cf_part in *"$_cf_open"*) ;; *) break ;; esac
			_cf_part=${_cf_part#*"$_cf_open"}
			_cf_depth=$((_cf_depth + 1))
		done
		_cf_depth=$((_cf_depth - 1))
		[ $_cf_depth != 0 ] || return 0
		_cf_text=$_cf_text'}'
	done
}

# Writes the rendered file: beside its place, readable by this user only, then
# moved there with its mode and owner. Root makes it readable for the user that the
# app switches to.
_cf_render() {
	! _cf_mounted || return 0
	_cf_dir=${_cf_target%/*}
	_cf_why=$(mkdir -p "$_cf_dir/" 2>&1) && _cf_why=$(mktemp "$_cf_dir/.clusterform-XXXXXX" 2>&1) ||
		_cf_fail 73 "template \"$_cf_template\": cannot write $_cf_target: $_cf_why"
	_cf_file=$_cf_why
	[ -z "$_cf_names" ] || export $_cf_names
	if _cf_prepare; then
		printf '%s' "$_cf_text" | _cf_empty= "$_cf_envsubst" "$_cf_list "'${_cf_empty}'
	else
		"$_cf_envsubst" "$_cf_list" <"$_cf_source"
	fi >"$_cf_file" || _cf_undo "cannot write $_cf_target"
	[ -z "$_cf_owner" ] || _cf_why=$(chown "$_cf_owner" "$_cf_file" 2>&1) ||
		_cf_undo "cannot give $_cf_target to $_cf_owner: $_cf_why"
	[ -n "$_cf_mode" ] || [ "$(id -u)" != 0 ] || _cf_mode=644
	[ -z "$_cf_mode" ] || _cf_why=$(chmod "$_cf_mode" "$_cf_file" 2>&1) ||
		_cf_undo "cannot set the mode of $_cf_target: $_cf_why"
	[ ! -d "$_cf_target" ] && mv -f "$_cf_file" "$_cf_target" || _cf_undo "cannot write $_cf_target"
}

_cf_undo() {
	rm -f "$_cf_file"
	_cf_fail 73 "template \"$_cf_template\": $1"
}

case ${1-} in --) shift ;; esac
[ $# -gt 0 ] || _cf_fail 64 'there is no app to start'
command -v "$_cf_envsubst" >/dev/null ||
	_cf_fail 66 "cannot find $_cf_envsubst, which renders the templates of this image"
