import { reasonOf } from '../../../base/core/reason.js';
import type { Part, PartEvent } from '../part.js';

/** What is followed of a node that emits events. */
export interface Emits {
  on(event: string, listener: (...values: never[]) => void): unknown;
  off(event: string, listener: (...values: never[]) => void): unknown;
  listenerCount(event: string): number;
  /** Reports an error to which the program does not listen. Nodes without it throw those that are fatal. */
  unheard?(error: unknown): void;
}

/** For each event of a node the words for people; `null` for what is not worth telling. */
export type Words = Readonly<Record<string, (...values: never[]) => PartEvent | null>>;

/** Calls a listener for each event. Returns a function that ends it. */
export type Events = NonNullable<Part['events']>;

/** Follows a node. */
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
 * As {@link eventsOf}, for an event that must not be lost: when only the inspection listens, the node goes on
 * as if nobody did.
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

/** Several as one. */
export function joined(...sources: readonly Events[]): Events {
  return (listener) => {
    const ends = sources.map((follow) => follow(listener));
    return () => {
      for (const end of ends) end();
    };
  };
}
