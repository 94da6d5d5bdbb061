package oracle

import "time"

func guardCases() []testCase {
	create := func() call { return send(0, Change{Key: "k", Action: Put, Value: put("k", put1).Value, If: IfAbsent}) }
	plainPut := func(session int) call { return send(session, put("k", put2)) }
	expiring := create()
	expiring.Changes[0].TTL = time.Second
	beforeUpgrade := history(create(), plainPut(0))
	beforeUpgrade.GuardsFrom = 10 * time.Second

	return []testCase{
		{name: "a plain write replaces a guarded value", history: history(create(), plainPut(0)), rule: ruleGuarded},
		{name: "its session has read that value", history: history(create(), read(1, "k", put1), plainPut(1)), rule: ruleGuarded},
		{name: "a plain addition follows a committed one", rule: ruleGuarded,
			history: history(send(0, add("k", add1)).gives(add1).with(requireQuorum), send(0, add("k", add2)).gives(add1+add2))},
		{name: "the write runs as a command", history: history(create(), plainPut(0).with(committed))},
		{name: "such a command is undone", rule: ruleSerializable,
			history: history(create(), plainPut(0).at(2, 3).with(committed), send(1, swap("k", put1, 3*put1)).at(2, 3), send(2, expect("k", 3*put1)))},
		{name: "another session's replica may lack the guard", history: history(create(), plainPut(1))},
		{name: "an unconditional command guards nothing", history: history(send(0, put("k", put1)).creates().with(requireQuorum), plainPut(0))},
		{name: "a deletion ends the guard", history: history(create(), send(1, Change{Key: "k", Action: Delete}).with(committed), plainPut(0).creates())},
		{name: "so does an expiry", history: history(expiring, plainPut(0).creates().at(3, 4))},
		{name: "a cluster guards nothing before its upgrade", history: beforeUpgrade},
	}
}
