package functions

import (
	"fmt"
	"math/big"
	"net"

	"github.com/apparentlymart/go-cidr/cidr"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"
)

func network(v cty.Value) (*net.IPNet, error) {
	_, n, err := net.ParseCIDR(v.AsString())
	if err != nil {
		return nil, function.NewArgErrorf(0, "%q isn't a network in CIDR notation, such as 10.0.1.0/24", v.AsString())
	}
	return n, nil
}

var cidrHostFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "network", Type: cty.String}, {Name: "number", Type: cty.Number}},
	Type:   function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		n, err := network(args[0])
		if err != nil {
			return cty.UnknownVal(cty.String), err
		}
		num, acc := args[1].AsBigFloat().Int(nil)
		if acc != big.Exact {
			return cty.UnknownVal(cty.String), function.NewArgErrorf(1, "must be a whole number")
		}
		ip, err := cidr.HostBig(n, num)
		if err != nil {
			return cty.NilVal, fmt.Errorf("host number %s is outside of the network %s", num, args[0].AsString())
		}
		return cty.StringVal(ip.String()), nil
	},
})

var cidrNetmaskFunc = returning(cty.String, of(cty.String, "network"), func(args []cty.Value) (cty.Value, error) {
	n, err := network(args[0])
	if err != nil {
		return cty.UnknownVal(cty.String), err
	}
	if n.IP.To4() == nil {
		return cty.NilVal, function.NewArgErrorf(0, "IPv6 networks have no netmask")
	}
	return cty.StringVal(net.IP(n.Mask).String()), nil
})

var cidrSubnetFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "network", Type: cty.String}, {Name: "newbits", Type: cty.Number}, {Name: "number", Type: cty.Number}},
	Type:   function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		n, err := network(args[0])
		if err != nil {
			return cty.UnknownVal(cty.String), err
		}
		var bits int
		if err := gocty.FromCtyValue(args[1], &bits); err != nil {
			return cty.UnknownVal(cty.String), function.NewArgErrorf(1, "must be a whole number")
		}
		num, acc := args[2].AsBigFloat().Int(nil)
		if acc != big.Exact {
			return cty.UnknownVal(cty.String), function.NewArgErrorf(2, "must be a whole number")
		}
		sub, err := cidr.SubnetBig(n, bits, num)
		if err != nil {
			return cty.UnknownVal(cty.String), err
		}
		return cty.StringVal(sub.String()), nil
	},
})

var cidrSubnetsFunc = function.New(&function.Spec{
	Params:   []function.Parameter{{Name: "network", Type: cty.String}},
	VarParam: &function.Parameter{Name: "newbits", Type: cty.Number},
	Type:     function.StaticReturnType(cty.List(cty.String)),
	Impl: func(args []cty.Value, typ cty.Type) (cty.Value, error) {
		n, err := network(args[0])
		if err != nil {
			return cty.UnknownVal(typ), err
		}
		ones, size := n.Mask.Size()
		var out []cty.Value
		var current *net.IPNet
		for i, a := range args[1:] {
			var bits int
			if err := gocty.FromCtyValue(a, &bits); err != nil || bits < 1 || ones+bits > size {
				return cty.UnknownVal(typ), function.NewArgErrorf(i+1, "a network of %d bits can't be split by this many more bits", ones)
			}
			if current == nil {
				current, _ = cidr.PreviousSubnet(n, ones+bits)
			}
			next, over := cidr.NextSubnet(current, ones+bits)
			if over || !n.Contains(next.IP) {
				return cty.UnknownVal(typ), function.NewArgErrorf(i+1, "the network %s has no room left for this subnet", args[0].AsString())
			}
			current = next
			out = append(out, cty.StringVal(next.String()))
		}
		if len(out) == 0 {
			return cty.ListValEmpty(cty.String), nil
		}
		return cty.ListVal(out), nil
	},
})
