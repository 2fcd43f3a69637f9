import { reasonOf } from '../../../base/core/reason.js';
import type { Part, PartEvent } from '../part.js';

/** The event emitter methods that the inspection needs from a node. */
export interface Emits {
  on(event: string, listener: (...values: never[]) => void): unknown;
  off(event: string, listener: (...values: never[]) => void): unknown;
  listenerCount(event: string): number;
  /**
   * Reports an error for which the application has no listener. Nodes without this method throw fatal errors instead.
   */
  unheard?(error: unknown): void;
}

/** Maps each event of a node to a function that formats it for operators, or returns `null` to skip it. */
export type Words = Readonly<Record<string, (...values: never[]) => PartEvent | null>>;

/** Subscribes a listener to a part's events, and returns a function that unsubscribes it. */
export type Events = NonNullable<Part['events']>;

/** Adapts a node's events to part events, using the given formatters. */
export function eventsOf(node: Emits, words: Words): Events {
  return joined(
    ...Object.entries(words).map(([name, say]): Events => (listener) => {
      const hear = (...values: never[]): void => {
        const event = say(...values);
        if (event !== null) listener(event);
      };
      node.on(name, hear);
      return () => node.off(name, hear);
    }),
  );
}

/**
 * Like {@link eventsOf}, for an error event that must not be swallowed. If the inspection is the only listener, the
 * error is treated as unhandled.
 */
export function failuresOf(node: Emits, event: string, say: (reason: string) => PartEvent, isFatal = true): Events {
  return (listener) => {
    const hear = (error: unknown): void => {
      listener(say(reasonOf(error)));
      if (node.listenerCount(event) > 1) return;
      if (node.unheard !== undefined) node.unheard(error);
      else if (isFatal) throw error;
    };
    node.on(event, hear);
    return () => node.off(event, hear);
  };
}

/** Merges several event sources into one. */
export function joined(...sources: readonly Events[]): Events {
  return (listener) => {
    const ends = sources.map((follow) => follow(listener));
    return () => {
      for (const end of ends) end();
    };
  };
}
