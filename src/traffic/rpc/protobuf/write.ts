import { NotEncodableError } from '../../../base/codec/encode-error.js';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { warnOnce } from '../../../base/core/report.js';
import { convertMessage } from './convert.js';
import { checkMessage } from './fit.js';
import { prepare, type MessageType } from './reflected.js';

/**
 * Has `protobufjs` write a message. One without fields may be left out.
 *
 * @param fit - {@link converted} for values of this program; those of a peer must have the exact types
 * @throws QuorateError with code `not-encodable`
 */
export function writeMessage(type: MessageType, given: unknown, fit = exact): Uint8Array {
  try {
    const value = given ?? (type.fieldsArray.length === 0 ? {} : given);
    const message = fit(prepare(type), value);
    return type.encode(type.fromObject(message)).finish();
  } catch (cause) {
    if (isQuorateError(cause)) throw cause;
    const message = `the value does not match its Protobuf type: ${(cause as Error).message}`;
    throw new QuorateError('not-encodable', message, { cause });
  }
}

function exact(type: MessageType, value: unknown): object {
  checkMessage(type, value);
  return value as object;
}

/** A value that fits its type, if need be after a conversion, of which it warns. */
export function converted(type: MessageType, value: unknown): object {
  try {
    return exact(type, value);
  } catch (misfit) {
    if (!(misfit instanceof NotEncodableError)) throw misfit;
    const message = exact(type, convertMessage(type, value));
    const kind = type.fullName + misfit.message.slice(misfit.path.length); // paths have keys and indexes without end
    warnOnce(kind, misfit.code, () => `a value was converted to fit the message ${type.name}: ${misfit.message}`);
    return message;
  }
}
