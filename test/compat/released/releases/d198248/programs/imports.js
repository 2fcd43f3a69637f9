// Everything can be imported by its public name: as modules, by require, and as namespaces of the package.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import * as quorate from 'quorate';
import { RaftNode } from 'quorate/raft';
import { done } from '../../../program-support/tools.js';

const entries =
  `core id id/node codec host host/sessions quorum quorum/analysis hashing hashing/sharding hashing/node detector
  detector/heartbeats balancer balancer/layers balancer/node health health/node raft raft/core paxos paxos/core testing
  transport/memory transport/tcp transport/websocket transport/websocket/node transport/udp transport/worker storage/memory
  storage/file`.split(/\s+/);
for (const entry of entries) assert.ok(Object.keys(await import(`quorate/${entry}`)).length > 0, entry);

const namespaces =
  `balancer balancerLayers codec core detector hashing health heartbeats host id memoryStorage memoryTransport paxos
  quorum raft sessions webSocketTransport workerTransport`.split(/\s+/);
for (const name of namespaces) assert.ok(Object.keys(quorate[name]).length > 0, name);
assert.equal(quorate.raft.RaftNode, RaftNode);

const require = createRequire(import.meta.url);
assert.equal(require('quorate/raft').RaftNode, RaftNode, 'require gives the same module');
const { name, bin, type } = require('quorate/package.json');
assert.deepEqual([name, Object.keys(bin), type], ['quorate', ['quorate'], 'module']);
await assert.rejects(import('quorate/raft/node.js'), { code: 'ERR_PACKAGE_PATH_NOT_EXPORTED' });
done();
