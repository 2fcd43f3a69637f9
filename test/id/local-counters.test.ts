import { describe, expect, it } from 'vitest';
import { messageIds, parseGpid, parseMessageId, type Gpid } from 'quorate/id';
import { localGpid } from 'quorate/id/node';

const local = (nonce: number): Gpid => localGpid({ ip: '10.9.8.6', port: 4322, nonce });
const firstCounter = (gpid: Gpid): number => parseMessageId(messageIds(gpid).next()).counter;

describe('the counter of a new message id generator', () => {
  it('continues for each local gpid after further calls of `localGpid`', () => {
    expect([1, 2, 1, 2].map((nonce) => firstCounter(local(nonce)))).toEqual([1, 1, 2, 2]);
  });

  it('continues for a gpid that was built or parsed', () => {
    const gpid = { ip: '10.9.8.5', port: 1, startTimeUs: 2, pid: 3 };
    expect([gpid, { ...gpid }, parseGpid('10.9.8.5:1:2:3')].map(firstCounter)).toEqual([1, 2, 3]);
  });
});
