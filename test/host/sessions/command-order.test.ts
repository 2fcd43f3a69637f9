import { expect, it } from 'vitest';
import { CommandOrder, FIRST_ORDERED_SEQUENCE } from '../../../src/host/sessions/command-order.ts';
import type { OrderedCommand } from '../../../src/host/sessions/session-command.ts';
import { SessionTable } from '../../../src/host/sessions/table.ts';

const table = new SessionTable();

function commandOf(number: number, lowest = 1, offset = FIRST_ORDERED_SEQUENCE): OrderedCommand {
  const numbers = { sequence: offset + number, lowest: offset + lowest };
  return { type: 'command', stampMs: 0, session: 1, payload: new Uint8Array(), ...numbers };
}

it('a command is admitted only after its predecessor, and then any number of times', () => {
  const order = new CommandOrder();
  expect([2, 1, 3, 2, 3, 2].map((number) => order.admit(commandOf(number), table))).toEqual([
    false,
    true,
    false,
    true,
    true,
    true,
  ]);
});

it('a command is admitted without its predecessor once the client has given up on that', () => {
  expect(new CommandOrder().admit(commandOf(3, 3), table)).toBe(true);
});

it.each(['forget', 'retract'] as const)(
  'after `%s`, a successor waits until its predecessor is sent again',
  (method) => {
    const order = new CommandOrder();
    order.admit(commandOf(1), table);
    order[method](commandOf(1));
    expect([2, 1, 2].map((number) => order.admit(commandOf(number), table))).toEqual([false, true, true]);
  },
);

it('the commands of a client of 1.1.0, which resends in any order, are always admitted', () => {
  expect(new CommandOrder().admit(commandOf(5, 1, 1000), table)).toBe(true);
});
