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
interface Added {
  readonly listener: EventEmitter.ListenerFn;
  readonly context: unknown;
  readonly once: boolean;
}

type EventName = string | symbol;

class CompleteEmitter extends EventEmitter implements NodeEmitter {
  /** The listeners of each event, in calling order. Prepending removes all listeners and adds them again. */
  readonly #added = new Map<EventName, Added[]>();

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
    const stays = (one: Added): boolean =>
      one.listener !== listener || (once && !one.once) || (Boolean(context) && one.context !== context);
    const rest = listener ? (this.#added.get(event) ?? []).filter(stays) : [];
    if (rest.length > 0) this.#added.set(event, rest);
    else this.#added.delete(event);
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
    return this.on(event, listener).#putLastFirst(event);
  }

  prependOnceListener(event: string, listener: EventEmitter.ListenerFn): this {
    return this.once(event, listener).#putLastFirst(event);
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

  #add(event: EventName, added: Added): this {
    if (added.once) super.once(event, added.listener, added.context);
    else super.on(event, added.listener, added.context);
    const all = this.#added.get(event) ?? [];
    all.push(added);
    this.#added.set(event, all);
    return this;
  }

  /** Moves the newest listener to the front. An `emit` in progress continues with the old list. */
  #putLastFirst(event: EventName): this {
    const all = this.#added.get(event)!;
    this.removeListener(event);
    for (const added of [...all.slice(-1), ...all.slice(0, -1)]) this.#add(event, added);
    return this;
  }
}

/**
 * The base class of all nodes: an event emitter for any platform, with typed names and arguments and the methods of
 * {@link NodeEmitter}. Its declared type is the class of `eventemitter3`, so users see that class as the base.
 *
 * This file is separate because any import of `eventemitter3` adds that package to the bundle.
 */
export const Emitter = CompleteEmitter as unknown as typeof EventEmitter;
