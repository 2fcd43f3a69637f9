import { nanoid } from 'nanoid';
import { compareGpids, formatGpid, messageIds, parseGpid, parseMessageId, type Gpid } from 'quorate/id';
import { v4, v7 } from 'uuid';
import { keep, type Suite, type TimedCase } from '../harness.ts';
import { peer } from '../peers.ts';

const gpid: Gpid = { ip: '10.0.0.7', port: 4100, startTimeUs: 1_700_000_000_123_456, pid: 4242 };
const gpid6: Gpid = { ...gpid, ip: '2001:db8::7' };

function timedCase(name: string, work: (i: number) => unknown, peerName?: string): TimedCase {
  const run = (iterations: number): void => {
    for (let i = 0; i < iterations; i++) keep(work(i));
  };
  return { name, unit: 'ns/op', run, ...(peerName === undefined ? {} : { peer: peerName }) };
}

const suite: Suite = () => {
  const ids = messageIds(gpid);
  const [text, text6] = [formatGpid(gpid), formatGpid(gpid6)];
  const later = { ...gpid, startTimeUs: gpid.startTimeUs + 1 };
  return [
    timedCase('message id', () => ids.next()),
    timedCase('message id', () => v4(), `${peer('uuid')} v4`),
    timedCase('message id', () => v7(), `${peer('uuid')} v7`),
    timedCase('message id', () => nanoid(), peer('nanoid')),
    // V8 flattens a concatenated string on first read. The peers' ids are already flat.
    timedCase('message id, and read', () => ids.next().charCodeAt(0)),
    timedCase('message id, parsed', () => parseMessageId(`${text}/17`)),
    timedCase('gpid, formatted', () => formatGpid(gpid)),
    timedCase('gpid, parsed', () => parseGpid(text)),
    timedCase('gpid with IPv6, formatted', () => formatGpid(gpid6)),
    timedCase('gpid with IPv6, parsed', () => parseGpid(text6)),
    timedCase('gpids compared', (i) => compareGpids(i % 2 === 0 ? gpid : later, later)),
  ];
};

export default suite;
