// Has porcupine judge a registers.edn of tests/prove. Exit code 0: linearizable; 1: not, or undecided; 2: no such history.
package main

import (
	"bufio"
	"fmt"
	"math"
	"os"
	"regexp"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

var line = regexp.MustCompile(`^\{:type :(\w+), :process (\d+), :f :(read|write|cas), :value \[(\d+) (?:\[("[^"]*") )?(nil|"[^"]*")\]+(, :error :another-value)?`)

type request struct{ function, expected, value string }

type answer struct {
	unknown, swapped bool
	value            string
}

var register = porcupine.Model{
	Init: func() any { return "nil" },
	Step: func(state, input, output any) (bool, any) {
		in, out := input.(request), output.(answer)
		switch {
		case in.function == "read":
			return out.value == state, state
		case in.function == "write":
			return true, in.value
		case in.expected == state:
			return out.unknown || out.swapped, in.value
		default:
			return out.unknown || !out.swapped, state
		}
	},
}

// An operation that failed, and a read without an answer, say nothing. A write without an answer never returns.
func read(path string) (map[string][]porcupine.Operation, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	keys, running := map[string][]porcupine.Operation{}, map[string]porcupine.Operation{}
	lines := bufio.NewScanner(file)
	for now := int64(1); lines.Scan(); now++ {
		m := line.FindStringSubmatch(lines.Text())
		if m == nil {
			return nil, fmt.Errorf("%s:%d: not an operation on a register", path, now)
		}
		kind, process, function, key, expected, value, refused := m[1], m[2], m[3], m[4], m[5], m[6], m[7] != ""
		op := running[process]
		switch {
		case kind == "invoke":
			running[process] = porcupine.Operation{Input: request{function, expected, value}, Call: now}
		case kind == "ok" || refused:
			op.Output, op.Return = answer{swapped: !refused, value: value}, now
			keys[key] = append(keys[key], op)
		case kind == "info" && function != "read":
			op.Output, op.Return = answer{unknown: true}, math.MaxInt64
			keys[key] = append(keys[key], op)
		}
	}
	return keys, lines.Err()
}

// Each write without an answer doubles the search. Values are unique, so one whose value nobody has met can be left out.
// It may have been the reason why a later compare-and-set was refused, so those go with it.
func withoutUnseen(ops []porcupine.Operation) (kept []porcupine.Operation) {
	met, firstUnseen := map[string]bool{}, int64(math.MaxInt64)
	for _, op := range ops {
		if in, out := op.Input.(request), op.Output.(answer); in.function == "read" {
			met[out.value] = true
		} else if out.unknown || out.swapped {
			met[in.expected] = true
		}
	}
	unseen := func(op porcupine.Operation) bool { return op.Output.(answer).unknown && !met[op.Input.(request).value] }
	for _, op := range ops {
		if unseen(op) {
			firstUnseen = min(firstUnseen, op.Call)
		}
	}
	for _, op := range ops {
		out := op.Output.(answer)
		if !unseen(op) && (out.unknown || out.swapped || op.Return < firstUnseen) {
			kept = append(kept, op)
		}
	}
	return kept
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: porcupine registers.edn")
		os.Exit(2)
	}
	keys, err := read(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	var wrong []string
	count := 0
	for key, ops := range keys {
		ops = withoutUnseen(ops)
		count += len(ops)
		if result := porcupine.CheckOperationsTimeout(register, ops, time.Minute); result != porcupine.Ok {
			wrong = append(wrong, fmt.Sprintf("register %s: %s", key, result))
		}
	}
	sort.Strings(wrong)
	fmt.Printf("%d operations on %d registers, %d of which aren't shown to be linearizable\n", count, len(keys), len(wrong))
	for _, text := range wrong {
		fmt.Println(text)
	}
	if len(wrong) > 0 {
		os.Exit(1)
	}
}
