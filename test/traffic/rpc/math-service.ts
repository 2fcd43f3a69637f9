import type { StandardSchema } from '../../../src/entries/core.ts';
import { defineService, implement, method, type, type Handlers } from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

/** An asynchronous schema that accepts only even numbers. */
const even: StandardSchema<number> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: async (value) =>
      (value as number) % 2 === 0 ? { value: value as number } : { issues: [{ message: 'odd', path: [{ key: 'n' }] }] },
  },
};

export const math = defineService('math', {
  echo: method({ input: type<unknown>(), output: type<unknown>() }),
  half: method({ input: even, output: even }),
  halves: method({ input: even, output: even, stream: 'both' }),
});

export const handlers: Handlers<typeof math.methods> = {
  echo: (value) => value,
  half: (value) => value / 2,
  async *halves(values) {
    for await (const value of values) yield value / 2;
  },
};

export const services = [implement(math, handlers)];

export async function mathScene(overrides: Partial<typeof handlers> = {}, options = {}) {
  const time = new Scene();
  const server = await time.server('server', implement(math, { ...handlers, ...overrides }), options);
  const client = await time.client(['server']);
  return { time, server, client, ...client.service(math) };
}
