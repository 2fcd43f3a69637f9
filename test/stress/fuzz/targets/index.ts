import type { Target } from '../target.ts';
import { anchorState, mementoState } from './bucket-state.ts';
import { certificateNames } from './certificate.ts';
import { forwardedFields, proxyHeader, proxyList, rdpCookies, requestKeys } from './client-keys.ts';
import { causalContext, rangeComparison, versionVector } from './clocks.ts';
import { commandLine } from './command-line.ts';
import { datagram } from './datagram.ts';
import { epochRecord } from './epoch-record.ts';
import { frames } from './frames.ts';
import { gossipPacket, membershipMessage } from './gossip.ts';
import { handshake } from './handshake.ts';
import { heartbeats } from './heartbeats.ts';
import { journalFiles, journalSegment } from './journal.ts';
import { mergedState } from './merged-state.ts';
import { messagepack } from './messagepack.ts';
import { multiPaxosMessageBytes, multiPaxosMessageValue } from './multi-paxos-message.ts';
import { multiPaxosRecord, multiPaxosSnapshot } from './multi-paxos-storage.ts';
import { paxosMachine, paxosMessage, paxosRecord } from './paxos.ts';
import { raftMachine, zabMachine } from './leader-log-machine.ts';
import { primaryBackupMessageValue, raftMessageBytes, raftMessageValue, zabMessageValue } from './raft-message.ts';
import { raftRecord, raftSnapshot } from './raft-storage.ts';
import { history, recording } from './recordings.ts';
import { registerMachine, registerMessageValue, registerRecordBytes } from './registers.ts';
import { requests } from './requests.ts';
import { secretHandshake } from './secret-handshake.ts';
import { sessionCookies } from './session-cookies.ts';
import { shardMap } from './shard-map.ts';
import { stream } from './stream.ts';
import { address, gpid, ip, messageId } from './identifiers.ts';
import { upgrade } from './upgrade.ts';
import { workerHello, workerPacket } from './worker-packet.ts';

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
