// A client of scenarios/logs.mjs: writes to each log with a session, and reads what it has written.
import assert from 'node:assert/strict';
import { isQuorateError, systemClock as clock } from 'quorate/core';
import { openRequests, RequestError } from 'quorate/host';
import { openSession } from 'quorate/host/sessions';
import { openTcpTransport } from 'quorate/transport/tcp';
import { settings, timeoutMs } from './ipc.js';

const { id, members, secret, logs } = settings;
const transport = await openTcpTransport({ id, cluster: 'mixed', listen: null, addresses: members, secret });
const requests = openRequests(transport.channel('clients'), { clock, timeoutMs: 2000 });
const ids = Object.keys(members);
const written = Object.fromEntries(logs.map((log) => [log, []]));

/** Returns a proposer that routes commands to the current leader. */
function toLeader(log) {
  let asked = 0;
  return {
    async propose(command, options) {
      const member = ids[asked];
      try {
        return await requests.request(member, { log, command }, options);
      } catch (error) {
        const leader = error instanceof RequestError ? ids.indexOf(error.details?.leader) : -1;
        if (ids[asked] === member) asked = leader >= 0 ? leader : (asked + 1) % ids.length;
        throw error;
      }
    },
  };
}

/** Asserts that a read includes every command acknowledged before it. Tolerates an unavailable server. */
async function read(log, member) {
  const before = written[log].length;
  try {
    const count = await requests.request(member, { log }, { timeoutMs: 1000 });
    assert.ok(count >= before, `${member} showed ${count} commands of ${log}, and ${before} were acknowledged`);
  } catch (error) {
    if (!isQuorateError(error) || error.code === 'internal') throw error;
  }
}

async function write(log, session, round) {
  const commands = [0, 1, 2].map((at) => `${id}/${round}/${at}`);
  await Promise.all(commands.map((command) => session.propose(Buffer.from(command))));
  written[log].push(...commands);
  if (round % 4 === 0) void read(log, ids[round % ids.length]);
}

const sessions = await Promise.all(logs.map((log) => openSession(toLeader(log), { id, callTimeoutMs: timeoutMs })));
export const round = (number) => Promise.all(logs.map((log, at) => write(log, sessions[at], number)));
export const questions = { written: (log) => written[log] };
