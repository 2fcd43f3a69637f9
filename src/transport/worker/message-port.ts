/**
 * What the transport needs of a port: a `MessagePort`, `Worker` or `parentPort` of Node, or a `MessagePort`, `Worker`
 * or the global scope of a dedicated worker in a browser. The transport listens with `on` if the port has it, otherwise
 * with `addEventListener`.
 */
export interface MessagePortLike {
  /** Sends a value to the other end, and transfers ownership of the buffers in `transfer`. */
  postMessage(message: unknown, transfer: ArrayBuffer[]): void;
  /** Adds a listener, which receives the posted value itself. */
  on?(event: string, listener: (value: unknown) => void): unknown;
  /** Undoes `on`. */
  off?(event: string, listener: (value: unknown) => void): unknown;
  /** Adds a listener, which receives an event with the posted value in `data`. */
  addEventListener?(event: string, listener: (event: unknown) => void): void;
  /** Undoes `addEventListener`. */
  removeEventListener?(event: string, listener: (event: unknown) => void): void;
  /** Starts the delivery of messages. Some ports do not start it when a listener is added. */
  start?(): void;
  /**
   * Closes a `MessagePort`. The transport does not call it on a worker's global scope, because that would end the
   * worker.
   */
  close?(): void;
}

/** Receives the events of a port. */
export interface PortEvents {
  readonly message: (data: unknown) => void;
  /** A message arrived, but could not be deserialized. */
  readonly onMessageError: () => void;
  /** The other end is gone. */
  readonly onClose: () => void;
}

/** A port while a transport uses it. */
export interface OpenPort {
  /** Posts bytes, and transfers their buffer to the other end. The bytes must span the whole buffer. */
  post(bytes: Uint8Array<ArrayBuffer>): void;
  /** Stops listening. A `MessagePort` is closed; a worker keeps running. */
  close(): void;
}

/** Begins to listen to a port. */
export function openPort(port: MessagePortLike, events: PortEvents): OpenPort {
  const { message, onMessageError: messageerror, onClose } = events;
  // Node.js passes the posted value directly, and a `Worker` emits `exit`. Browsers pass an event with the value in
  // `data`.
  const isEmitter = port.on !== undefined;
  const listeners = Object.entries<(value: unknown) => void>(
    isEmitter
      ? { message, messageerror, close: onClose, exit: onClose }
      : { message: (event) => message((event as { data: unknown }).data), messageerror, close: onClose },
  );
  for (const [name, listener] of listeners) port[isEmitter ? 'on' : 'addEventListener']!(name, listener);
  port.start?.();
  // Only a MessagePort has both `start` and `close`. A worker's global scope has `close` too, but calling it would
  // terminate the worker.
  const isMessagePort = port.start !== undefined && port.close !== undefined;
  return {
    post: (bytes) => port.postMessage(bytes, [bytes.buffer]),
    close() {
      for (const [name, listener] of listeners) port[isEmitter ? 'off' : 'removeEventListener']?.(name, listener);
      if (isMessagePort) port.close!();
    },
  };
}
