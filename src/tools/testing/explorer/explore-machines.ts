import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { Budget } from './budget.ts';
import { MAX_COUNTS } from './counters.ts';
import { search } from './explore.ts';
import type { MachineModel, MachinesState } from './machine-model.ts';
import { MachineSpace } from './machine-space.ts';
import { propertiesOf } from './model.ts';
import { checkGroups } from './renamings.ts';
import type { ExploreOptions, ExploreResult } from './result.ts';

/**
 * Model checker for real machines: tries every order of events that a {@link MachineModel} allows, and checks its
 * properties. Each step creates a machine from a copy of its state, gives it one input, and runs it until it has no
 * more effects. The result is cached, so no step of a node is computed twice.
 *
 * It can handle a few nodes, a few messages in flight and one or two faults, which is enough to show most protocol
 * bugs. For long runs, real clocks and larger clusters use a {@link Simulation}.
 *
 * `normalize` sets irrelevant fields to a constant. `renumber` subtracts an offset from a state's write sequence
 * numbers; a `BaseMachine` does not need it.
 *
 * `explore` supports `symmetry` too, with `permute` and `key`.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed; QuorateError with code `not-plain-data`
 * when a state or message is not plain data, `does-not-rest` when a machine never stops producing effects,
 * `not-symmetric` when nodes that `symmetry` names are not treated alike; and whatever a machine throws
 */
export function exploreMachines<Message, Command, Output, Write, State, History = null>(
  model: MachineModel<Message, Command, Output, Write, State, History>,
  options: ExploreOptions = {},
): ExploreResult<MachinesState<Message, State, History>> {
  checkModel(model);
  return search(new MachineSpace(model), propertiesOf(model), options, new Budget(options));
}

function checkModel<Message, Command, Output, Write, State, History>(
  model: MachineModel<Message, Command, Output, Write, State, History>,
): void {
  const { nodes, network, draws = [0.5] } = model;
  for (const id of nodes) checkNodeId('nodes', id);
  if (nodes.length === 0 || new Set(nodes).size < nodes.length) {
    throw new InvalidOptionError('nodes', nodes, 'at least one node id, each different');
  }
  if (model.symmetry !== undefined) checkGroups(model.symmetry.groups, nodes);
  checkNumber('crashes', model.crashes ?? 0, { min: 0, max: MAX_COUNTS.crashes });
  checkNumber('maxCommands', model.maxCommands ?? 1, { min: 0, max: MAX_COUNTS.commands });
  checkNumber('peerNotices', model.peerNotices ?? 0, { min: 0, max: MAX_COUNTS.notices });
  if (draws.length === 0) throw new InvalidOptionError('draws', draws, 'at least one number');
  for (const draw of draws) checkNumber('draws', draw, { min: 0, max: 1 - 2 ** -32, integer: false });
  checkOptionKeys('network', network, 'ordered lossy duplicating maxInFlight');
  const { maxInFlight = Infinity, lossy, duplicating } = network ?? {};
  if (typeof lossy === 'number') checkNumber('network.lossy', lossy, { min: 0, max: MAX_COUNTS.losses });
  if (typeof duplicating === 'number') {
    checkNumber('network.duplicating', duplicating, { min: 0, max: MAX_COUNTS.duplications });
  }
  if (maxInFlight !== Infinity) checkNumber('network.maxInFlight', maxInFlight, { min: 0 });
}
