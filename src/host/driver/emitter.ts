import { EventEmitter } from 'eventemitter3';

/**
 * The methods of the Node.js `EventEmitter` that `eventemitter3` lacks. They let you pass a node to `once` and `on`
 * from `node:events`, even in TypeScript: `const [leader] = await once(node, 'leader')`.
 *
 * @group Inner
 */
export interface NodeEmitter {
  /** Like `on`, but the listener runs before the existing ones. */
  prependListener(event: string, listener: EventEmitter.ListenerFn): this;
  /** Like `once`, but the listener runs before the existing ones. */
  prependOnceListener(event: string, listener: EventEmitter.ListenerFn): this;
  /** The same as `listeners`. */
  rawListeners(event: string): EventEmitter.ListenerFn[];
  /** Returns 0: the number of listeners is not limited. */
  getMaxListeners(): number;
  /** Changes nothing: there are no warnings about many listeners. */
  setMaxListeners(count: number): this;
}

/** A listener with its context and `once` flag, which `listeners()` does not return. */
interface ListenerEntry {
  readonly listener: EventEmitter.ListenerFn;
  readonly context: unknown;
  readonly once: boolean;
}

type EventName = string | symbol;

class NodeCompatibleEmitter extends EventEmitter implements NodeEmitter {
  /** The listeners of each event, in calling order. Prepending removes all listeners and adds them again. */
  readonly #entries = new Map<EventName, ListenerEntry[]>();

  override on(event: EventName, listener: EventEmitter.ListenerFn, context?: unknown): this {
    return this.#add(event, { listener, context: context ?? this, once: false });
  }

  override once(event: EventName, listener: EventEmitter.ListenerFn, context?: unknown): this {
    return this.#add(event, { listener, context: context ?? this, once: true });
  }

  override addListener(event: EventName, listener: EventEmitter.ListenerFn, context?: unknown): this {
    return this.on(event, listener, context);
  }

  /** `emit` also calls this method, to remove listeners that were added with `once`. */
  override removeListener(event: EventName, listener?: EventEmitter.ListenerFn, context?: unknown, once = false): this {
    const shouldKeep = (entry: ListenerEntry): boolean =>
      entry.listener !== listener || (once && !entry.once) || (Boolean(context) && entry.context !== context);
    const rest = listener ? (this.#entries.get(event) ?? []).filter(shouldKeep) : [];
    if (rest.length > 0) this.#entries.set(event, rest);
    else this.#entries.delete(event);
    return super.removeListener(event, listener, context, once);
  }

  override off(event: EventName, listener?: EventEmitter.ListenerFn, context?: unknown, once?: boolean): this {
    return this.removeListener(event, listener, context, once);
  }

  override removeAllListeners(event?: EventName): this {
    for (const name of event ? [event] : this.eventNames()) this.removeListener(name);
    return this;
  }

  prependListener(event: string, listener: EventEmitter.ListenerFn): this {
    return this.on(event, listener).#moveLastToFront(event);
  }

  prependOnceListener(event: string, listener: EventEmitter.ListenerFn): this {
    return this.once(event, listener).#moveLastToFront(event);
  }

  rawListeners(event: string): EventEmitter.ListenerFn[] {
    return this.listeners(event);
  }

  getMaxListeners(): number {
    return 0;
  }

  setMaxListeners(_count: number): this {
    return this;
  }

  readonly #add = (event: EventName, entry: ListenerEntry): this => {
    if (entry.once) super.once(event, entry.listener, entry.context);
    else super.on(event, entry.listener, entry.context);
    this.#entries.getOrInsert(event, []).push(entry);
    return this;
  };

  /** Moves the newest listener to the front. An `emit` in progress continues with the old list. */
  #moveLastToFront(event: EventName): this {
    const entries = this.#entries.get(event)!;
    this.removeListener(event);
    for (const entry of [...entries.slice(-1), ...entries.slice(0, -1)]) this.#add(event, entry);
    return this;
  }
}

/**
 * The base class of all nodes: an event emitter for any platform, with typed names and arguments and the methods of
 * {@link NodeEmitter}. Its declared type is the class of `eventemitter3`, so users see that class as the base.
 *
 * This file is separate because any import of `eventemitter3` adds that package to the bundle.
 */
export const Emitter = NodeCompatibleEmitter as unknown as typeof EventEmitter;
