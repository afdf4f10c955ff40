// SPDX-License-Identifier: Apache-2.0

//go:build go1.27

// Evaluates expressions with cel-go as Kubernetes configures it. Input and output are those of `suitecheck cel`.
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"k8s.io/apiserver/pkg/cel/environment"
)

// A value is a list: the name of its type, and then its content.
func describe(value ref.Val) []any {
	parts := []any{value.Type().TypeName()}
	switch v := value.(type) {
	case types.Bool, types.Int, types.Uint:
		parts = append(parts, v)
	case types.Double:
		parts = append(parts, math.Float64bits(float64(v)))
	case types.String:
		parts = append(parts, append([]byte{}, v...))
	case types.Bytes:
		parts = append(parts, append([]byte{}, v...))
	case types.Timestamp:
		parts = append(parts, v.Unix(), v.Nanosecond())
	case types.Duration:
		parts = append(parts, v.Nanoseconds())
	case *types.Type:
		parts = append(parts, v.TypeName())
	case *types.Optional:
		if v.HasValue() {
			parts = append(parts, describe(v.GetValue()))
		}
	case traits.Mapper:
		for keys := v.Iterator(); keys.HasNext() == types.True; {
			key := keys.Next()
			parts = append(parts, describe(key), describe(v.Get(key)))
		}
	case traits.Lister:
		for items := v.Iterator(); items.HasNext() == types.True; {
			parts = append(parts, describe(items.Next()))
		}
	}
	return parts
}

func evaluate(env *cel.Env, text string) (result []any) {
	defer func() {
		if reason := recover(); reason != nil {
			result = []any{"refused", fmt.Sprint("panic: ", reason)}
		}
	}()
	tree, findings := env.Compile(text)
	if findings.Err() != nil {
		return []any{"refused", findings.String()}
	}
	program, err := env.Program(tree)
	if err != nil {
		return []any{"refused", err.Error()}
	}
	value, _, err := program.Eval(cel.NoVars())
	if err != nil {
		return []any{"error", err.Error()}
	}
	return describe(value)
}

func main() {
	env := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv()
	output := json.NewEncoder(os.Stdout)
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var text string
		if err := input.Decode(&text); err != nil {
			panic(err)
		}
		if err := output.Encode(evaluate(env, text)); err != nil {
			panic(err)
		}
	}
}
