import type { TracedProposal, TracedWork } from '../host/index.js';
import { trace, tracingChannel } from '../host/internal.js';

/** What subscribers of the tracing channel `quorate:call` get: a call of a function of a state, with all its attempts. */
export interface TracedCall extends TracedWork {
  /** The name of the command or the query. */
  readonly name: string;
}

const calls = /* @__PURE__ */ tracingChannel<TracedCall>('call');
const batched = /* @__PURE__ */ tracingChannel<TracedProposal>('batch');

/** Makes a call of a member or a client. */
export function traceCall<Result>(name: string, call: () => Promise<Result>): Promise<Result> {
  return trace(calls, { name }, call);
}

/** Proposes a command that may share its entry with others. The proposal of that entry belongs to the trace of the first one alone. */
export function traceBatched<Result>(command: Uint8Array, propose: () => Promise<Result>): Promise<Result> {
  return trace(batched, { bytes: command.length }, propose);
}
