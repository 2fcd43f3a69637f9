import { expect, it } from 'vitest';
import { LinkWatch } from '../../../src/host/log/link-watch.ts';

it('a link watch ignores the traffic of a server that got no heartbeat', () => {
  const links = new LinkWatch();
  links.heartbeatAnswered('b');
  links.dataSent('b', { bytes: 1 });
  expect(links.get('b')).toBeUndefined();
});

it('a link watch forgets a transfer once it has ended, and a server once it gets no heartbeat', () => {
  const links = new LinkWatch();
  links.heartbeatSent('b');
  links.dataSent('b', { bytes: 1, chunk: { snapshotIndex: 7, offset: 0 } });
  links.nextInterval([]);
  expect(links.get('b')).toMatchObject({ transfer: null });
  links.nextInterval([]);
  expect(links.get('b')).toBeUndefined();
});
