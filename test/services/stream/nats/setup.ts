import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { onTestFinished } from 'vitest';
import { systemClock } from '../../../../src/entries/core.ts';
import type { StreamInfo } from '../../../../src/entries/stream.ts';
import { connectNatsStreams, type NatsStreamsOptions } from '../../../../src/entries/stream/nats.ts';
import { StreamFixture } from '../../../../src/tools/testing/conformance/stream/fixture.ts';

export const urlOf = ({ port }: { readonly port: number }): string => `nats://127.0.0.1:${port}`;

/** Connects streams that are closed after the test. */
export async function open(options: NatsStreamsOptions) {
  const streams = await connectNatsStreams(options);
  onTestFinished(() => streams.close());
  return streams;
}

/** Connects a plain NATS client, without quorate. */
export async function connectRawClient(servers: string | string[]) {
  const connection = await connect({ servers });
  onTestFinished(() => connection.close());
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout: 2000 });
  return { connection, manager, client: manager.jetstream() };
}

let streamCount = 0;

/** Creates a fixture with two engines and a fresh name for a single-partition stream. */
export async function createFixture(options: NatsStreamsOptions): Promise<StreamFixture> {
  const [one, two] = [await open(options), await open(options)];
  return new StreamFixture(one.engine, two.engine, `s${streamCount++}`, {
    clock: systemClock,
    timeoutMs: 30_000,
    partitions: 1,
  });
}

/** The name of the first partition in JetStream. */
export const nameOf = ({ name, id }: StreamInfo): string => `quorate~${name}~${id}~0`;
