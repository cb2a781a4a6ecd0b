import { expect, it } from 'vitest';
import { ApiHarness, header } from '../../../../support/api/api-harness.ts';

it.each([
  ['POST /v1/rehearsals', { name: 'a b' }, 'name'],
  ['POST /v1/rehearsals', { schedule: 'x' }, 'schedule'],
  ['POST /v1/rehearsals', { schedule: '@daily', timezone: 'Mars' }, 'timezone'],
  ['GET /v1/schedule/preview?spec=x', null, 'spec'],
  ['PUT /v1/calendars/A', { days: [] }, 'name'],
  ['PUT /v1/pools/A%20B', { size: 1 }, 'name'],
  ['PUT /v1/secrets/A', { value: 'long enough' }, 'name'],
  ['PUT /v1/vars/A', { value: 'x' }, 'name'],
  ['PUT /v1/webhooks/A', { url: 'https://chat.example.com' }, 'name'],
])('the error of %s with %j names the invalid field', (request, body, field) => {
  const [method = '', target = ''] = request.split(' ');
  const answer = new ApiHarness().send(method, target, body === null ? {} : { body: JSON.stringify(body) });
  expect([answer.status, header(answer, 'Carillon-Error-Field')]).toEqual([400, field]);
});
