import type { Tables } from '../table.js';

export default {
  'quorate/host': {
    plain: `MAX_ADDRESS_LENGTH MAX_MEMBERS NotLeaderError NotReadyError RequestError appendRecords changingError
      checkChange checkGroup checkMembers checkpointChunks checkpointUnderWay chunksOf encodeHeader headerOf
      idsOf inOrder invalidChangeError isReachable journalLostError lostChangeError maxPayloadBytes newIdentity
      openSnapshot parseMembers sameMembers setAddresses targetOf tellFailure withStrangers`,
    rows: {},
  },
  'quorate/host/sessions': {
    plain: `SessionExpiredError isWorthRepeating plainCommand resultOf serveClients sessionLimits sessionRules`,
    rows: {},
  },
} satisfies Tables;
