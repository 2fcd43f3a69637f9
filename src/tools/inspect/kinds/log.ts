/** Status page support for a node of a replicated log: its health checks, events and operator commands. */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Transport } from '../../../core/transport.ts';
import { VERSION } from '../../../core/version.ts';
import type { MembershipManager } from '../../../host/log/membership-manager.ts';
import type { MembershipChange, ReplicatedLog, ReplicatedLogStatus } from '../../../host/log/replicated-log.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { StoreMember } from '../../../services/coordination/embedded/replica.ts';
import { AbsenceTracker } from '../absence-tracker.ts';
import type { CommandArguments, PartArgument, PartChecks, PartCommand, PartEvent } from '../part.ts';
import { toJson } from '../to-json.ts';
import {
  createEventSource,
  createFailureSource,
  mergeEventSources,
  type InspectedEmitter,
  type PartEventSource,
  type EventFormatters,
} from './emitter.ts';
import { hasMethods, liveUnlessFailed, type Kind } from './kind.ts';

/** A node of a replicated log. All nodes except `MultiPaxosNode` can also transfer leadership. */
interface LogNode extends Omit<ReplicatedLog, 'read'> {
  /** Missing in asynchronous primary-backup replication, which has only `ready`. */
  read?(options?: CallOptions): Promise<void>;
  /** Adds and removes members automatically, if the node is a pod in a Kubernetes StatefulSet. */
  readonly steward?: MembershipManager | null;
  /** Primary-backup only: makes this backup the primary. */
  promote?(options: CallOptions & { readonly force: boolean }): Promise<number>;
  transferLeadership?(to: NodeId | null, options?: CallOptions): Promise<NodeId>;
}

/**
 * A member of a cluster: `RaftNode`, `ZabNode`, `MultiPaxosNode`, a replica of a state, a member of a store, or a
 * custom log.
 */
export const logKind: Kind = {
  kind: 'log',
  extend(part, clock) {
    const { node: innerNode, transport } = part as { readonly node?: unknown; readonly transport?: unknown };
    const node = innerNode ?? part;
    if (!hasMethods<LogNode>(node, 'propose', 'changeMembers', 'snapshot', 'status')) return null;
    if (typeof (node.read ?? node.promote) !== 'function') return null;
    const absences = new AbsenceTracker({
      node,
      clock,
      transport: hasMethods<Transport>(transport, 'status') ? transport : null,
    });
    return {
      checks: createChecks(node),
      commands: createCommands(node),
      events: mergeEventSources(
        (listener) => absences.subscribe(listener),
        ...(hasMethods<InspectedEmitter>(node, 'on', 'off', 'listeners') ? createEventSources(node) : []),
      ),
      details: () => ({
        version: VERSION,
        awaySince: absences.since(),
        ...(hasMethods<StoreMember>(part, 'contents', 'watch') && { contents: toJson(part.contents()) }),
      }),
    };
  },
};

function createEventSources(node: InspectedEmitter & LogNode): PartEventSource[] {
  return [
    createEventSource(node, formatters),
    createMembershipSource(node),
    createFailureSource(node, 'failed', (reason) => ({ name: 'failed', message: `this node has failed: ${reason}` })),
    createFailureSource(
      node,
      'snapshotFailed',
      (reason) => ({ name: 'snapshot-failed', message: `a snapshot failed: ${reason}` }),
      false,
    ),
  ];
}

/** Reports membership changes. A node also emits `members` for old entries of its log, as it replays them on start. */
function createMembershipSource(node: InspectedEmitter & LogNode): PartEventSource {
  const describe = (): string => {
    const { members, learners } = node.status();
    return [...members, ...learners.map((id) => `${id} (learner)`)].join(', ');
  };
  return (listener) => {
    let known = tryOrUndefined(describe);
    const members = (): PartEvent | null => {
      const previous = known;
      known = describe();
      return known === previous ? null : { name: 'members-changed', message: `the members have changed to ${known}` };
    };
    return createEventSource(node, { members })(listener);
  };
}

const formatters: EventFormatters = {
  leader: (leader: NodeId | null, term?: number) => {
    if (leader === null) return { name: 'leader-lost', message: 'no member leads' };
    const since = typeof term === 'number' ? ` in term ${term}` : '';
    return { name: 'leader-changed', message: `${leader} leads${since}` };
  },
  inSync: (members: readonly NodeId[]) => ({ name: 'in-sync-changed', message: `in sync: ${members.join(', ')}` }),
  removed: () => ({ name: 'removed', message: 'this node was removed from the members' }),
  snapshot: (index: number) => ({ name: 'snapshot', message: `a snapshot covers the log up to entry ${index}` }),
  installed: (index: number) => ({
    name: 'snapshot-installed',
    message: `a snapshot up to entry ${index} was received`,
  }),
};

/**
 * Builds a node's health checks. As in etcd, liveness uses only local state, and readiness requires a linearizable
 * read.
 */
function createChecks(node: LogNode): PartChecks {
  return {
    live: liveUnlessFailed(node),
    async ready(signal) {
      const { id, learners } = node.status();
      const hasRole = node.steward?.hasRole();
      if (hasRole === undefined && learners.includes(id)) {
        throw new QuorateError('learner', `${id} is a learner: it receives the log, but does not vote yet`);
      }
      try {
        if (hasRole === false) throw new QuorateError('not-ready', `${id} is joining`);
        await (node.read?.({ signal }) ?? node.ready!({ signal }));
      } catch (error) {
        const [first] = node.status().problems ?? [];
        throw first === undefined ? error : new QuorateError(first.reason, `${first.message}; ${first.remedy}`);
      }
    },
  };
}

const FORCE: PartArgument = {
  type: 'boolean',
  description: 'do it even if the cluster stops until the missing members are back',
  optional: true,
  overrides: 'no-live-majority',
};

function createCommands(node: LogNode): Readonly<Record<string, PartCommand>> {
  const status = (): ReplicatedLogStatus => node.status();
  const others = (ids: readonly NodeId[]): NodeId[] => ids.filter((id) => id !== status().id);
  const isAvailable = (): boolean => status().leader === status().id;
  return {
    ...(node.transferLeadership !== undefined && {
      transfer: {
        description: 'Hands leadership to another member. Writes wait for a moment.',
        isAvailable: () => isAvailable() && status().members.length > 1,
        args: {
          to: {
            type: 'text',
            description: 'the next leader; the one with the longest log if you leave it out',
            optional: true,
            choices: () => others(status().members),
          },
        },
        run: async ({ to }, signal) => ({
          leader: await node.transferLeadership!((to as NodeId | undefined) ?? null, { signal }),
        }),
      },
    }),
    ...(node.promote !== undefined && { promote: promoteCommand(node) }),
    snapshot: {
      description: 'Takes a snapshot of the state, so that the log before it can be deleted.',
      run: async () => ({ index: await node.snapshot() }),
    },
    'add-member': {
      description: 'Adds a member. Start it with an empty directory first. It votes once it has the log.',
      isAvailable,
      args: {
        id: { type: 'text', description: 'its id, which no other member has' },
        address: { type: 'text', description: 'where the others reach it, such as 10.0.0.4:4100', optional: true },
        role: { type: 'text', description: 'voter, or learner', optional: true, choices: () => ['voter', 'learner'] },
        force: FORCE,
      },
      run: (args, signal) => node.changeMembers(toMembershipChange(args), { signal, force: args['force'] === true }),
    },
    'remove-member': {
      description: 'Removes a member. Stop it afterwards. To come back it needs an empty directory.',
      isAvailable,
      args: {
        id: {
          type: 'text',
          description: 'the member',
          choices: () => [...status().members, ...status().learners],
        },
        force: FORCE,
      },
      run: ({ id, force }, signal) =>
        node.changeMembers({ type: 'remove', member: id as NodeId }, { signal, force: force === true }),
    },
  };
}

function promoteCommand(node: LogNode): PartCommand {
  return {
    description: 'Makes this backup the primary, when the former one is gone.',
    isAvailable: () => node.status().leader !== node.status().id,
    args: {
      force: {
        type: 'boolean',
        description: 'do it even if acknowledged writes are lost; stop the former primary first',
        optional: true,
      },
    },
    run: async ({ force }, signal) => ({ epoch: await node.promote!({ signal, force: force === true }) }),
  };
}

function toMembershipChange({ id, address, role = 'voter' }: CommandArguments): MembershipChange {
  const member = { id: id as NodeId, address: (address as string | undefined) ?? null };
  return { type: 'add', member, as: role as 'voter' | 'learner' };
}
