/**
 * The embedded engine of `quorate/stream`, as a member or a client on a custom transport. Runs anywhere.
 *
 * @module stream/embedded
 */
export { memorySegmentFiles, type SegmentFiles } from '../../services/stream/embedded/files.ts';
export { openStreamsClient, openStreamsReplica } from '../../services/stream/embedded/replica.ts';
export type {
  ClientStreams,
  MemberStreams,
  StreamsClientOptions,
  StreamsLimits,
  StreamsReplicaOptions,
} from '../../services/stream/embedded/replica.ts';
