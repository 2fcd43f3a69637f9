import { systemClock, type NodeId, type QuorateError, type Transport } from 'quorate/core';
import {
  openWebSocketTransport,
  type StreamTransport,
  type WebSocketTransportOptions,
} from 'quorate/transport/websocket';
import { ChannelRecorder } from '../../../../src/tools/testing/conformance/channel-recorder.ts';
import { Control, TIMEOUT_MS } from './control.ts';
import { CLUSTER, NODE, SECRET, type Dialer, type WebSocketSettings } from './settings.ts';

/** Gives each client a unique id, so that the node does not mistake it for an earlier client. */
let clientCount = 0;

/** Opens and tracks the clients of one test case. */
export class WebSocketFixture {
  readonly settings: WebSocketSettings;
  readonly dialer: Dialer;
  readonly control: Control;
  readonly #clients: Transport[] = [];

  constructor(settings: WebSocketSettings, dialer: Dialer) {
    this.settings = settings;
    this.dialer = dialer;
    this.control = new Control(settings.origin);
  }

  /** Opens a client. By default it dials the test node. */
  async open(options: Partial<WebSocketTransportOptions> = {}): Promise<StreamTransport> {
    const client = await openWebSocketTransport({
      id: `client-${++clientCount}`,
      cluster: CLUSTER,
      secret: SECRET,
      addresses: { [NODE]: this.settings.address },
      reconnectMinMs: 20,
      ...this.dialer,
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  /** Opens a client and waits until it is connected to the node. */
  async connect(options: Partial<WebSocketTransportOptions> = {}): Promise<StreamTransport> {
    const client = await this.open(options);
    await client.connected(NODE, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    return client;
  }

  /** Opens a client that is expected to be refused, and resolves with the first `onConnectionProblem` error. */
  async refusal(options: Partial<WebSocketTransportOptions>): Promise<QuorateError> {
    return new Promise((resolve, reject) => {
      const cancel = systemClock.after(TIMEOUT_MS, () => reject(new Error('expected to be told of a refusal')));
      const onConnectionProblem = (error: QuorateError): void => {
        cancel();
        resolve(error);
      };
      this.open({ ...options, onConnectionProblem }).catch(reject);
    });
  }

  /** Records the messages and connection events of a channel. */
  watch(client: Transport, channel: string, onMessage?: (from: NodeId, message: unknown) => void): ChannelRecorder {
    return new ChannelRecorder(client.channel(channel), { clock: systemClock, timeoutMs: TIMEOUT_MS }, onMessage);
  }

  /** Closes all clients. */
  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
