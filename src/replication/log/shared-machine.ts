import { warn, type LogOptions } from '../../base/core/report.js';
import { onAbort } from '../../base/waiting/index.js';

/** For each state machine, the groups of the open nodes that apply commands to it. */
const groupsByMachine = /* @__PURE__ */ new WeakMap<object, Set<string>>();

/** Warns if another open node of the group has this state machine. It does not throw, since one without state may be shared. */
export function warnIfShared(
  node: LogOptions & { readonly stateMachine: object; readonly group: string },
  ended: AbortSignal,
): void {
  const { stateMachine, group } = node;
  const groups = groupsByMachine.get(stateMachine) ?? new Set();
  if (groups.has(group)) {
    const problem = `nodes of the group ${group} share one stateMachine, so it applies each command several times`;
    return warn(node, 'invalid-option', `${problem}; create one for each node`);
  }
  groupsByMachine.set(stateMachine, groups.add(group));
  onAbort(ended, () => groups.delete(group));
}
