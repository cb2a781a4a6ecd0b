import { InvalidValue } from '../../../src/encoding/json-schema.ts';
import type { ApiError } from './errors.ts';
import type { Failure } from './outcomes.ts';

/** Ends the handling of a request with an error response. */
export class Refusal extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.message);
    this.failure = failure;
  }
}

/** Throws an error response. Without a message, the response has the standard message of the error. */
export const refuse = (code: ApiError, message = ''): never => {
  throw new Refusal({ code, message });
};

/** Rejects a value in the request. The message should begin with the name of the field. */
export const reject = (field: string, message: string): never => {
  throw new InvalidValue(field, message);
};
