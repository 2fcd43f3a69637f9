import type { Tables } from '../table.js';

export default {
  'quorate/paxos': {
    plain: `ChangeRejectedError ballotAbove compareBallots isRegisterKey multiPaxosCodec parseBallot parseFastPaxosMessage
      parsePaxosMessage parseRegisterMessage recordsOf replayMultiPaxos replayMultiPaxosSnapshot replayPaxos
      replayRegister`,
    rows: {},
  },
} satisfies Tables;
