import { EventEmitter } from 'eventemitter3';

/**
 * What the emitter of Node.js has and `eventemitter3` lacks. With it `once` and `on` of `node:events` take a node, also by their types:
 * `const [leader] = await once(node, 'leader')`.
 */
export interface NodeEmitter {
  /** As `on`, before all listeners that are there. */
  prependListener(event: string, listener: EventEmitter.ListenerFn): this;
  /** As `once`, before all listeners that are there. */
  prependOnceListener(event: string, listener: EventEmitter.ListenerFn): this;
  /** As `listeners`. */
  rawListeners(event: string): EventEmitter.ListenerFn[];
  /** 0: any number of listeners is fine. */
  getMaxListeners(): number;
  /** Changes nothing: there are no warnings about many listeners. */
  setMaxListeners(count: number): this;
}

class CompleteEmitter extends EventEmitter implements NodeEmitter {
  prependListener(event: string, listener: EventEmitter.ListenerFn): this {
    return putFirst(this.on(event, listener), event);
  }

  prependOnceListener(event: string, listener: EventEmitter.ListenerFn): this {
    return putFirst(this.once(event, listener), event);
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
}

/**
 * Moves the last listener of an event before the others. A call that is under way has the list as it was. The public
 * methods cannot do this: `listeners` does not say which were added by `once`, or with which `this`.
 */
function putFirst<Self>(emitter: Self, event: PropertyKey): Self {
  const { _events: events } = emitter as { readonly _events: Record<PropertyKey, unknown[] | undefined> };
  const listeners = events[event];
  if (Array.isArray(listeners)) events[event] = [...listeners.slice(-1), ...listeners.slice(0, -1)];
  return emitter;
}

/**
 * What all nodes extend: events with typed names and arguments, on any platform, with the methods of {@link NodeEmitter}. By its type
 * it is the class of `eventemitter3`, which programs see as the one that nodes extend.
 *
 * In a file of its own, since whoever imports `eventemitter3` has it in the bundle.
 */
export const Emitter = CompleteEmitter as unknown as typeof EventEmitter;
