package secret

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Each calls f for the secrets in a value's JSON fields, in a fixed order.
func Each(v any, f func(Text)) { each(reflect.ValueOf(v), f) }

func each(v reflect.Value, f func(Text)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			each(v.Elem(), f)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			each(v.Index(i), f)
		}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, k := range keys {
			each(v.MapIndex(k), f)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[Text]() {
			f(v.Interface().(Text))
			return
		}
		for i := range v.NumField() {
			if t := v.Type().Field(i); (t.IsExported() || t.Anonymous) && t.Tag.Get("json") != "-" {
				each(v.Field(i), f)
			}
		}
	}
}
