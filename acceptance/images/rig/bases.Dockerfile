# Imitations of Docker's official images. The programs are Debian's; their places, their variables and what the
# package databases know of them are those of the originals.
ARG debian
FROM $debian AS debian

FROM debian AS lists
RUN apt-get update

FROM debian AS plain
ARG packages
RUN --mount=type=bind,from=lists,source=/var/lib/apt/lists,target=/var/lib/apt/lists,rw \
    --mount=type=tmpfs,target=/var/cache/apt \
    apt-get install -y --no-install-recommends $packages \
 && rm -rf /var/log/* /var/cache/debconf/*-old /var/lib/dpkg/*-old

FROM plain AS nginx
RUN mkdir -p /var/log/nginx && ln -sf /dev/stdout /var/log/nginx/access.log \
 && ln -sf /dev/stderr /var/log/nginx/error.log
EXPOSE 80
STOPSIGNAL SIGQUIT
CMD ["nginx", "-g", "daemon off;"]

# Python is in /usr/local, without a package and without bytecode.
FROM plain AS python-files
RUN <<'END'
set -eu
mkdir -p /new/bin /new/lib /new/include
cd /new
cp /usr/bin/python3.11 bin
ln -s python3.11 bin/python3
ln -s python3 bin/python
cp -a /usr/lib/python3.11 lib
rm -rf lib/python3.11/sitecustomize.py lib/python3.11/EXTERNALLY-MANAGED lib/python3.11/config-*
find lib -name __pycache__ -prune -exec rm -r {} +
mkdir lib/python3.11/site-packages
ln -s site-packages lib/python3.11/dist-packages # the name is compiled into Debian's program
if [ -e /usr/bin/python3-config ]; then
  cp -rL /usr/include/python3.11 include
  cp /usr/include/*/python3.11/pyconfig.h include/python3.11
  sed 's,"/usr",/usr/local,' /usr/bin/python3-config >bin/python3-config
  chmod +x bin/python3-config
fi
apt-get purge -y '?installed?name(python3)'
cp -a /new/. /usr/local
rm -rf /new /var/log/*
END
FROM scratch AS python
COPY --from=python-files / /
ENV PATH=/usr/local/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 PYTHON_VERSION=3.11.2
CMD ["python3"]

# The slim image has no certificate authorities. Unlike the original, this node has most of its code in a library.
FROM plain AS node
RUN <<'END'
set -eu
cp /usr/bin/node /usr/local/bin
ln -s /usr/local/bin/node /usr/local/bin/nodejs
dpkg --purge --force-depends nodejs ca-certificates
rm -rf /etc/ssl/certs /var/log/*
useradd --create-home --uid 1000 node
printf '#!/bin/sh\ncommand -v -- "$1" >/dev/null || set -- node "$@"\nexec "$@"\n' >/usr/local/bin/docker-entrypoint.sh
chmod +x /usr/local/bin/docker-entrypoint.sh
END
ENV NODE_VERSION=18
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["node"]

# Java is in /opt, without a package. Its locale is in glibc's archive.
FROM plain AS temurin-files
RUN <<'END'
set -eu
localedef -i en_US -f UTF-8 en_US.UTF-8
find /usr/lib/jvm -xtype l -delete
mkdir /opt/java
cp -rL /usr/lib/jvm/java-17-openjdk-* /opt/java/openjdk
apt-get purge -y openjdk-17-jdk-headless openjdk-17-jre-headless ca-certificates-java java-common
rm -rf /usr/lib/jvm /var/log/*
END
FROM scratch AS temurin
COPY --from=temurin-files / /
ENV JAVA_HOME=/opt/java/openjdk LANG=en_US.UTF-8 LANGUAGE=en_US:en LC_ALL=en_US.UTF-8 JAVA_VERSION=jdk-17 \
    PATH=/opt/java/openjdk/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
CMD ["jshell"]

# /bin and /lib are directories, and no package lists the links to BusyBox. apk is only a file with its record.
FROM plain AS alpine-files
RUN <<'END'
set -eu
mkdir /new
cd /new
mkdir -p bin sbin usr/bin usr/sbin lib/apk/db etc/apk root var/cache/apk
mkdir -m 1777 tmp
cp /bin/busybox bin
for name in $(busybox --list-full); do [ -e "$name" ] || ln -s /bin/busybox "$name"; done
cp -L /lib/ld-musl-* lib
printf '#!/bin/sh\nexit 1\n' >sbin/apk
chmod +x sbin/apk
printf 'ID=alpine\nVERSION_ID=3.20.0\n' >etc/os-release
echo root:x:0:0:root:/root:/bin/sh >etc/passwd
echo root:x:0: >etc/group
printf '%s\n' alpine-release apk-tools busybox >etc/apk/world
record() { printf 'P:%s\nV:%s\nA:%s\n%s\nF:%s\nR:%s\n\n' "$1" "$2" "$(uname -m)" "$3" "${4%/*}" "${4##*/}"; }
libc=so:libc.musl-$(uname -m).so.1
{
  record alpine-release 3.20.0-r0 o:alpine-base etc/os-release
  record apk-tools 2.14.4-r0 "D:$libc" sbin/apk
  record busybox 1.35.0-r0 "D:$libc" bin/busybox
  record musl 1.2.3-r0 "p:$libc=1" lib/ld-musl-*
} >lib/apk/db/installed
END
FROM scratch AS alpine
COPY --from=alpine-files /new /
CMD ["/bin/sh"]
