import type { Operations } from '../../../dist/api-types.d.ts';
import type { JsonObject } from '../../encoding/json-object.ts';

/** The JSON that an operation returns, such as `Answer<'GET /v1/pools'>`. */
export type Answer<Name extends keyof Operations> = Operations[Name]['answer'];

/** An entry of the list that an operation returns. */
export type Listed<Name extends keyof Operations> = Answer<Name> extends readonly (infer Item)[] ? Item : never;

/** Replaces the parameters of a path: `v1/jobs/{job}` becomes `v1/jobs/${string}`. */
type Filled<Path extends string> = Path extends `${infer Start}{${string}}${infer End}`
  ? `${Start}${string}${Filled<End>}`
  : Path;

type WithoutQuery<Path extends string> = Path extends `${infer Start}?${string}` ? Start : Path;

type OperationOf<Method extends string, Path extends string> = Path extends unknown
  ? {
      [Name in keyof Operations]: Name extends `${Method} /${infer Known}`
        ? [Filled<Known>, Path] extends [Path, Filled<Known>]
          ? Name
          : never
        : never;
    }[keyof Operations]
  : never;

/**
 * The JSON that a server returns for a method and a path, such as `v1/jobs/${string}?runs=1`. Unknown if the compiler
 * doesn't know the path, because it is computed.
 */
export type AnswerTo<Method extends string, Path extends string> = [OperationOf<Method, WithoutQuery<Path>>] extends [
  never,
]
  ? unknown
  : Answer<OperationOf<Method, WithoutQuery<Path>>>;

/** The object in a response. Only its keys are certain, because Dkron may send other values. */
export type ObjectIn<Body> = unknown extends Body ? JsonObject : Extract<Body, object>;

/** An entry of the list in a response. */
export type ItemIn<Body> = Body extends readonly (infer Item)[] ? Item : JsonObject;

/** An attempt in any response. */
export type AnyAttempt =
  | Answer<'GET /v1/jobs/{job}/executions/{execution}'>
  | Listed<'GET /v1/jobs/{job}/executions'>
  | Listed<'GET /v1/executions'>;

export type AnyJob = Answer<'GET /v1/jobs/{job}'>;
