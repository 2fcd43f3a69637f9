import type { Tables } from '../table.js';

export default {
  'quorate/quorum': {
    plain: `DisjointQuorumsError MAX_QUORUM_PARTS QuorumNotReachedError and choose committedIndex disjointQuorums
      dissemination dual fastPaxos fastPaxosSizes flexible formatSystem grid hierarchical isQuorum joint
      majority majoritySize masking or reached readWrite readWriteCounts readWriteGrid requireIntersection
      tally tree wall weighted`,
    rows: {},
  },
  'quorate/quorum/analysis': {
    plain: `NoStrategyError exponential failureProbability linkedInDisk linkedInSsd mixture pareto quorumLatencyMs
      resilience yammer`,
    rows: {},
  },
} satisfies Tables;
