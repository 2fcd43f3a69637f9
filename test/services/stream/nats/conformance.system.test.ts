import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectNatsStreams } from '../../../../src/entries/stream/nats.js';
import { streamEngineCases } from '../../../../src/entries/testing.js';
import { isInstalled } from '../../../support/servers/installed.js';
import { startNats, type NatsServer } from '../../../support/servers/nats.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { urlOf } from './setup.js';

describe.runIf(isInstalled('nats'))('streams on a single NATS server', () => {
  let server: NatsServer;
  beforeAll(async () => void (server = await startNats()), 60_000);
  afterAll(() => server.stop());

  const open = async () => (await connectNatsStreams({ servers: urlOf(server) })).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }), it.concurrent);
});
