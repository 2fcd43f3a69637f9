import { expect, it } from 'vitest';
import { NOTHING, type Effects, type Input, type Machine, type NodeId } from '../../../src/entries/core.ts';
import { ChannelDriver, type ChannelDriverOptions } from '../../../src/entries/host.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { CountingClock } from './counting-clock.ts';

/** A machine that records its inputs and requests a wake-up every second. */
class RecordingMachine implements Machine<string, string, never, never, null> {
  wakeAt = -Infinity;
  readonly told: string[] = [];
  #messages: { readonly to: NodeId; readonly message: string; readonly after: number }[] = [];

  /** Sends a message with the next input. */
  queueMessage(to: NodeId, message: string): void {
    this.#messages.push({ to, message, after: 0 });
  }

  step(input: Input<string, string>, now: number): void {
    if (input.type === 'wake') this.wakeAt = now + 1000;
    if (input.type === 'message') this.told.push(`${input.from}: ${input.message}`);
    if (input.type === 'command') this.told.push(input.command);
  }

  take(): Effects<string, never, never> {
    const messages = this.#messages;
    this.#messages = [];
    return messages.length === 0 ? NOTHING : { ...NOTHING, messages };
  }

  state(): null {
    return null;
  }
}

function setUp() {
  const clock = new VirtualClock();
  const counting = new CountingClock(clock);
  const network = new MemoryNetwork({ clock });
  const transport = network.transport('a');
  const machine = new RecordingMachine();
  const told: string[] = [];
  type Options = ChannelDriverOptions<string, string, never, never, null>;
  const open = (options: Partial<Options> = {}): ChannelDriver<string, string, never, never, null> =>
    new ChannelDriver({
      machine,
      clock: counting,
      channel: transport.channel('talk'),
      parse: (value) => (typeof value === 'string' ? value : undefined),
      store: async () => {},
      deliver: () => {},
      ended: (reason) => told.push(`ended: ${reason.message}`),
      failed: (error) => told.push(`failed: ${String(error)}`),
      ...options,
    });
  return { clock, counting, network, machine, told, open };
}

it('a channel driver delivers valid messages to its machine, and counts malformed messages', async () => {
  const { clock, network, machine, open } = setUp();
  const driver = open();
  const other = network.transport('b').channel('talk');
  other.send('a', 'hello');
  other.send('a', { hello: 1 });
  await clock.run(10);
  expect(machine.told).toEqual(['b: hello']);
  expect(driver.counters).toEqual({ malformed: 1, droppedMessages: 0 });
});

it('a failing channel driver calls `ended` and then `failed`, once each', async () => {
  const { clock, counting, machine, told, open } = setUp();
  const driver = open();
  await clock.run(10);
  driver.fail(new Error('no more paper'));
  driver.fail(new Error('no ink'));
  driver.close();
  driver.command('on');
  await clock.run(10);
  expect(told).toEqual([
    'ended: the node has failed: no more paper; restart this server',
    'failed: Error: no more paper',
  ]);
  expect(machine.told).toEqual([]);
  expect(counting.armed).toBe(0);
  expect(() => driver.requireOpen()).toThrow(expect.objectContaining({ code: 'closed', cause: driver.over }));
  expect(() => driver.requireOpen()).toThrow(
    'the node has failed: no more paper; restart this server. The node is closed',
  );
});

it('closing a channel driver ends pending calls with an unknown outcome, and reports no failure', async () => {
  const { told, open } = setUp();
  const driver = open();
  driver.close();
  driver.close();
  expect(told).toEqual(['ended: the node is closed']);
  expect(driver.over).toMatchObject({ code: 'closed', outcome: 'unknown' });
});

it('a channel driver leaks no timer when it fails to open because the channel is in use', async () => {
  const { clock, counting, open } = setUp();
  open();
  await clock.run(10);
  expect(counting.armed).toBe(1);
  expect(() => open()).toThrow(expect.objectContaining({ code: 'channel-in-use' }));
  await clock.run(10);
  expect(counting.armed).toBe(1);
});

it('a channel driver reports messages that the channel drops synchronously', async () => {
  const { clock, network, machine, open } = setUp();
  const dropped: string[] = [];
  open({ dropped: (to, message) => dropped.push(`${to}: ${message}`) });
  network.transport('b');
  machine.queueMessage('b', 'there');
  machine.queueMessage('nobody', 'gone');
  await clock.run(1000);
  expect(dropped).toEqual(['nobody: gone']);
});
