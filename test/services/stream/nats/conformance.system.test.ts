import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectNatsStreams } from '../../../../src/entries/stream/nats.ts';
import { streamEngineCases } from '../../../../src/entries/testing.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNats, type NatsServer } from '../../../support/servers/nats.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { urlOf } from './setup.ts';

describe.runIf(isInstalled('nats'))('streams on a single NATS server', () => {
  let server: NatsServer;
  beforeAll(async () => void (server = await startNats()), 60_000);
  afterAll(() => server.stop());

  const open = async () => (await connectNatsStreams({ servers: urlOf(server) })).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }), it.concurrent);
});
