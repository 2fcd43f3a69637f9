import type { WebSocketConstructor } from 'quorate/transport/websocket';

/** The addresses of the test servers, as plain data that can be passed to a page. */
export interface WebSocketSettings {
  /** The HTTP server that serves the page and handles the commands of `Control`. */
  readonly origin: string;
  /** The address of {@link NODE}, which accepts WebSockets from pages at `origin`. */
  readonly address: string;
  /** The address of a second node with the same id and secret, which refuses every origin. */
  readonly addressWithoutPages: string;
}

/** The WebSocket class to dial with. Defaults to the platform's. */
export interface Dialer {
  readonly WebSocket?: WebSocketConstructor;
}

/** The state of the server side. */
export interface NodeStatus {
  /** The peers that are connected. */
  readonly connected: readonly string[];
  /** The node's refusal counts, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** The refusal counts of the node that allows no origin, by reason. */
  readonly refusedWithoutPages: Readonly<Record<string, number>>;
  /** The number of messages that the node echoed or tried to echo, by client. */
  readonly echoed: Readonly<Record<string, number>>;
  /** The number of open sockets on both sides of the relay between the clients and the node. */
  readonly sockets: number;
}

/** A command for the server side. */
export type ControlCommand = 'status' | 'cut' | 'restart';

export const NODE = 'node';
export const CLUSTER = 'browsers';
export const SECRET = 'a secret of twenty-seven bytes';
