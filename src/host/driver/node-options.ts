import type { Clock } from '../../core/clock.ts';
import type { Journal } from '../../core/journal.ts';
import type { FixedMembers } from '../../core/members.ts';
import { resolveLogOption, resolveOnError, type ReportOptions, Reporter } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import type { Transport } from '../../core/transport.ts';
import { checkGroup } from './group.ts';
import { checkMembers, type Member } from './members.ts';

/** The options that the nodes of all protocols share. */
export interface NodeOptions {
  /** Carries the node's messages. The node takes its id from the transport. Stays open when the node closes. */
  readonly transport: Transport;
  /** Stores the node's durable state. Stays open when the node closes. */
  readonly journal: Journal;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * The name of both the transport channel and the journal group. Nodes of several clusters can share a transport and a
   * journal by using different names. 1 to 64 printable ASCII characters without spaces.
   * @defaultValue the name of the protocol: `'raft'`, `'zab'`, `'multi-paxos'`, `'registers'` or `'paxos'`
   */
  readonly group?: string;
}

/**
 * Checks the options, including `members`, and fills in the defaults.
 *
 * @param protocol - the default group name
 * @param canJoin - whether a node can join the running cluster, as with a replicated log
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveNodeOptions(
  options: NodeOptions & { readonly members?: FixedMembers },
  protocol: string,
  canJoin = false,
): Required<NodeOptions> & { readonly members: readonly Member[] } {
  const { transport, journal, group = protocol, members = {} } = options;
  checkGroup(group);
  return {
    transport,
    journal,
    clock: options.clock ?? systemClock,
    group,
    members: checkMembers(members, transport.id, transport, canJoin),
  };
}

/** The reporter of a node, and the options that it passes on to other public parts. */
export interface Reporting extends ReportOptions {
  /** @internal */
  readonly reporter: Reporter;
}

/** Creates the reporter of a node. @throws InvalidOptionError */
export function resolveReporting(options: ReportOptions & { readonly clock?: Clock | undefined }): Reporting {
  const reporting = checkReporting(options);
  return { ...reporting, reporter: new Reporter({ ...reporting, clock: options.clock }) };
}

/** Returns the options `onError` and `log`, if set. @throws InvalidOptionError */
function checkReporting({ onError, log }: ReportOptions): ReportOptions {
  return { ...(resolveOnError({ onError }) && { onError }), ...(resolveLogOption({ log }) && { log }) };
}
