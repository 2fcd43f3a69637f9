/**
 * Turns the events of a node, such as a Raft or gossip node, into entries of the status page's event log (`PartEvent`).
 */
import { reasonOf } from '../../../core/reason.ts';
import type { Part, PartEvent } from '../part.ts';

/** The event emitter methods that the inspection needs from a node. */
export interface InspectedEmitter {
  on(event: string, listener: (...values: never[]) => void): unknown;
  off(event: string, listener: (...values: never[]) => void): unknown;
  listeners(event: string): readonly object[];
  /** The node's handler for unhandled errors. If it is missing, an unhandled fatal error is thrown. */
  unheard?(error: unknown): void;
}

/** Maps each event of a node to a function that formats it for operators, or returns `null` to skip it. */
export type EventFormatters = Readonly<Record<string, (...values: never[]) => PartEvent | null>>;

/** Subscribes a listener to a part's events, and returns a function that unsubscribes it. */
export type PartEventSource = NonNullable<Part['events']>;

/** Adapts a node's events to part events, using the given formatters. */
export function createEventSource(node: InspectedEmitter, formatters: EventFormatters): PartEventSource {
  return mergeEventSources(
    ...Object.entries(formatters).map(([name, format]): PartEventSource => (listener) => {
      const onEvent = (...values: never[]): void => {
        const event = format(...values);
        if (event !== null) listener(event);
      };
      node.on(name, onEvent);
      return () => node.off(name, onEvent);
    }),
  );
}

/** Marks a listener that only observes a failure, and does not handle it. */
const OBSERVER = /* @__PURE__ */ Symbol.for('quorate.failure-observer');

/**
 * Like {@link createEventSource}, for an error event that must not be swallowed. If the inspection is the only
 * listener, the error is treated as unhandled.
 */
export function createFailureSource(
  node: InspectedEmitter,
  event: string,
  format: (reason: string) => PartEvent,
  isFatal = true,
): PartEventSource {
  return (listener) => {
    const onEvent = (error: unknown): void => {
      listener(format(reasonOf(error)));
      // Several inspections may watch one node. The last of them handles the error.
      const listeners = node.listeners(event);
      if (listeners.at(-1) !== onEvent || !listeners.every((each) => OBSERVER in each)) return;
      if (node.unheard !== undefined) node.unheard(error);
      else if (isFatal) throw error;
    };
    Object.defineProperty(onEvent, OBSERVER, { value: true });
    node.on(event, onEvent);
    return () => node.off(event, onEvent);
  };
}

/** Merges several event sources into one. */
export function mergeEventSources(...sources: readonly PartEventSource[]): PartEventSource {
  return (listener) => {
    const unsubscribers = sources.map((subscribe) => subscribe(listener));
    return () => {
      for (const unsubscribe of unsubscribers) unsubscribe();
    };
  };
}
