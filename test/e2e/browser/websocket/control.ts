import { systemClock } from 'quorate/core';
import type { NodeStatus, ControlCommand } from './settings.ts';

/** The timeout for any expected event. */
export const TIMEOUT_MS = 10_000;

/** Controls the server side over HTTP, independently of the transport under test. */
export class Control {
  readonly #origin: string;

  constructor(origin: string) {
    this.#origin = origin;
  }

  /** Fetches the node's current status. */
  status(): Promise<NodeStatus> {
    return this.#send('status');
  }

  /** Drops all connections to the node without a close handshake. */
  async cut(): Promise<void> {
    await this.#send('cut');
  }

  /** Closes the node and opens it again at the same address. */
  async restart(): Promise<void> {
    await this.#send('restart');
  }

  /** Polls the node's status until the condition holds. */
  async until(expected: string, condition: (status: NodeStatus) => boolean): Promise<void> {
    const end = systemClock.now() + TIMEOUT_MS;
    for (let status = await this.status(); !condition(status); status = await this.status()) {
      if (systemClock.now() > end) throw new Error(`expected ${expected}; saw ${JSON.stringify(status)}`);
    }
  }

  async #send(command: ControlCommand): Promise<NodeStatus> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(`${this.#origin}/${command}`, { method: 'POST', signal });
    if (!response.ok) throw new Error(`the other side failed to ${command}: ${await response.text()}`);
    return (await response.json()) as NodeStatus;
  }
}
