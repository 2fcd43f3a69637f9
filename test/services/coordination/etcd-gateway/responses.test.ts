import { readFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { etcdGateway } from '../../../../src/entries/coordination/etcd-gateway.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { RECORDED, recordTranscript } from './transcript.ts';

it("the gateway's responses match those recorded from etcd", async () => {
  const place = await embeddedFixture(['a']);
  onTestFinished(() => place.remove!());
  const gateway = etcdGateway(await place.open());
  const transcript = await recordTranscript((path, body) =>
    gateway(new Request(`http://gateway.invalid/v3/${path}`, { method: 'POST', body })),
  );
  expect(transcript).toBe(await readFile(RECORDED, 'utf8'));
});
