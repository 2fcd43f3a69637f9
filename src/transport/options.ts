/** Validation of the options that several transports share: addresses, codecs and error callbacks. */
import { callListeners } from '../core/call-listener.ts';
import { messagePackCodec } from '../core/codec/messagepack.ts';
import type { QuorateError } from '../core/errors.ts';
import { checkNodeId, type NodeId } from '../core/node-id.ts';
import { checkRecord } from '../core/options.ts';
import { reasonOf } from '../core/reason.ts';
import { resolveLogOption, type Report, type ReportOptions, Reporter } from '../core/report.ts';
import type { Codecs } from './codec-port.ts';

/**
 * Validates the peers' addresses, and leaves out this node's own.
 *
 * @param checkAddress - is given the name of the option, for its error message
 * @throws InvalidOptionError
 */
export function checkAddresses<Address>(
  localId: NodeId,
  addresses: Readonly<Record<NodeId, string>> | undefined,
  checkAddress: (option: string, address: unknown) => Address,
): Map<NodeId, Address> {
  const checked = new Map<NodeId, Address>();
  for (const [id, address] of checkRecord('addresses', addresses ?? {}, 'a record of addresses by the ids of nodes')) {
    checkNodeId('addresses', id);
    if (id !== localId) checked.set(id, checkAddress(`addresses.${id}`, address));
  }
  return checked;
}

/** Fills in a transport's default codec and its per-channel codecs. */
export function resolveCodecs(options: Partial<Codecs>): Codecs {
  return { codec: options.codec ?? messagePackCodec(), codecs: { ...options.codecs } };
}

/**
 * Reports a problem with a peer.
 *
 * @param isExpected - true for problems that occur in normal operation, such as a peer that is down or stray traffic
 */
export type ReportProblem<Problem = QuorateError> = (error: Problem, isExpected: boolean) => void;

/** The callbacks through which a transport reports background errors. */
export interface Reports<Problem = QuorateError> {
  readonly reporter: Reporter;
  /** Reports local failures, such as a socket that cannot accept connections. */
  readonly report: Report;
  readonly reportProblem: ReportProblem<Problem>;
}

/**
 * Creates a transport's error callbacks. If the user passed a callback for peer problems, it receives all of them.
 * Otherwise expected problems go to `log` at the level `debug`, and the others are reported as failures.
 *
 * @throws InvalidOptionError
 */
export function checkReports<Problem>(options: ReportOptions, onProblem?: (error: Problem) => void): Reports<Problem> {
  const reporter = new Reporter(options);
  const report = reporter.failures('a transport has a problem');
  if (onProblem !== undefined && onProblem !== null) {
    return { reporter, report, reportProblem: (error) => callListeners(() => onProblem(error)) };
  }
  const log = resolveLogOption(options);
  const logDebug = (error: Problem): void =>
    callListeners(() => log?.('debug', 'a connection failed', { reason: reasonOf(error) }));
  return { reporter, report, reportProblem: (error, isExpected) => (isExpected ? logDebug(error) : report(error)) };
}
