import type { Target } from '../target.js';
import { anchorState, mementoState } from './bucket-state.js';
import { certificateNames } from './certificate.js';
import { forwardedFields, proxyHeader, proxyList, rdpCookies, requestKeys } from './client-keys.js';
import { causalContext, rangeComparison, versionVector } from './clocks.js';
import { commandLine } from './command-line.js';
import { datagram } from './datagram.js';
import { epochRecord } from './epoch-record.js';
import { frames } from './frames.js';
import { gossipPacket, membershipMessage } from './gossip.js';
import { handshake } from './handshake.js';
import { heartbeats } from './heartbeats.js';
import { journalFiles, journalSegment } from './journal.js';
import { mergedState } from './merged-state.js';
import { messagepack } from './messagepack.js';
import { multiPaxosMessageBytes, multiPaxosMessageValue } from './multi-paxos-message.js';
import { multiPaxosRecord, multiPaxosSnapshot } from './multi-paxos-storage.js';
import { paxosMachine, paxosMessage, paxosRecord } from './paxos.js';
import { raftMachine, zabMachine } from './leader-log-machine.js';
import { primaryBackupMessageValue, raftMessageBytes, raftMessageValue, zabMessageValue } from './raft-message.js';
import { raftRecord, raftSnapshot } from './raft-storage.js';
import { history, recording } from './recordings.js';
import { registerMachine, registerMessageValue, registerRecordBytes } from './registers.js';
import { requests } from './requests.js';
import { secretHandshake } from './secret-handshake.js';
import { sessionCookies } from './session-cookies.js';
import { shardMap } from './shard-map.js';
import { stream } from './stream.js';
import { address, gpid, ip, messageId } from './identifiers.js';
import { upgrade } from './upgrade.js';
import { workerHello, workerPacket } from './worker-packet.js';

/** The fuzz targets for all decoders of untrusted input, by name. */
export const targets: ReadonlyMap<string, Target> = new Map(
  [
    messagepack,
    frames,
    handshake,
    secretHandshake,
    stream,
    upgrade,
    datagram,
    gossipPacket,
    membershipMessage,
    workerPacket,
    workerHello,
    requests,
    raftMessageBytes,
    raftMessageValue,
    raftMachine,
    zabMessageValue,
    zabMachine,
    primaryBackupMessageValue,
    epochRecord,
    heartbeats,
    raftRecord,
    raftSnapshot,
    multiPaxosMessageBytes,
    multiPaxosMessageValue,
    multiPaxosRecord,
    multiPaxosSnapshot,
    paxosMessage,
    paxosRecord,
    paxosMachine,
    registerMessageValue,
    registerMachine,
    registerRecordBytes,
    journalSegment,
    journalFiles,
    recording,
    history,
    gpid,
    messageId,
    ip,
    address,
    certificateNames,
    commandLine,
    shardMap,
    mementoState,
    anchorState,
    proxyHeader,
    rdpCookies,
    forwardedFields,
    proxyList,
    requestKeys,
    sessionCookies,
    versionVector,
    causalContext,
    rangeComparison,
    mergedState,
  ].map((target) => [target.name, target]),
);
