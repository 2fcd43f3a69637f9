import type { TracedWork } from '../../host/index.js';
import { tracingChannel } from '../../host/internal.js';

/**
 * What subscribers of three tracing channels get. `quorate:outbox`: a message is added to an outbox. `quorate:relay`: one attempt to send it.
 * `quorate:inbox`: `run` of an inbox handles it.
 */
export interface TracedMessage extends TracedWork {
  readonly id: string;
  /** The table of the outbox, or the consumer of the inbox. */
  readonly name: string;
  /**
   * The place of the message in a trace (W3C Trace Context), as the step before left it. What the subscriber of `start` sets goes on to the next step.
   *
   * @defaultValue none
   */
  traceparent?: string | undefined;
}

/** The tracing channels of messages. */
export const traced = {
  outbox: /* @__PURE__ */ tracingChannel<TracedMessage>('outbox'),
  relay: /* @__PURE__ */ tracingChannel<TracedMessage>('relay'),
  inbox: /* @__PURE__ */ tracingChannel<TracedMessage>('inbox'),
};
