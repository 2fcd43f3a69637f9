import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { openPort } from '../../src/transport/worker/message-port.ts';

const listeners = () => ({ message: vi.fn(), onMessageError: vi.fn(), onClose: vi.fn() });

it.each([
  ['exit', 'onClose'],
  ['close', 'onClose'],
  ['messageerror', 'onMessageError'],
] as const)("`openPort` reports a worker's %s event as `%s`, and removes its listeners on close", (name, event) => {
  const worker = Object.assign(new EventEmitter(), { postMessage() {} });
  const events = listeners();
  const port = openPort(worker, events);
  worker.emit(name);
  port.close();
  expect([events[event].mock.calls.length, worker.eventNames()]).toEqual([1, []]);
});

it("closing a port on a worker's global scope stops reading without terminating the worker", () => {
  const scope = Object.assign(new EventTarget(), { postMessage() {}, close: vi.fn() });
  const events = listeners();
  const port = openPort(scope, events);
  scope.dispatchEvent(new MessageEvent('message', { data: 1 }));
  port.close();
  scope.dispatchEvent(new MessageEvent('message', { data: 2 }));
  expect([events.message.mock.calls, scope.close.mock.calls]).toEqual([[[1]], []]);
});

it('`openPort` starts a `MessagePort`, and `close` closes it', () => {
  const port = Object.assign(new EventTarget(), { postMessage() {}, start: vi.fn(), close: vi.fn() });
  openPort(port, listeners()).close();
  expect([port.start.mock.calls.length, port.close.mock.calls.length]).toEqual([1, 1]);
});
