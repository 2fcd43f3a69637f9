import { describe, expect, it } from 'vitest';
import { messageIds, parseMessageId, type Gpid } from 'quorate/id';
import { localGpid } from 'quorate/id/node';

const local = (nonce: number): Gpid => localGpid({ ip: '10.9.8.6', port: 4322, nonce });
const firstCounter = (gpid: Gpid): number => parseMessageId(messageIds(gpid).next()).counter;

describe('the counter of a new message id generator', () => {
  it('continues for each local gpid after further calls of `localGpid`', () => {
    expect([1, 2, 1, 2].map((nonce) => firstCounter(local(nonce)))).toEqual([1, 1, 2, 2]);
  });

  it.each(['pid', 'startTimeUs'] as const)("starts at 1 if the gpid's `%s` differs from this process's", (field) => {
    const gpids = [3, 4, 3].map(local).map((gpid) => ({ ...gpid, [field]: gpid[field] + 1 }));
    expect(gpids.map(firstCounter)).toEqual([1, 1, 1]);
  });
});
