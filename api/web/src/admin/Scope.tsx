import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { UserError } from '../api/errors';
import { formText, Select, TextField } from '../components/Field';
import { optionsOf } from '../forms/Fields';
import { type Choice, Picker, requireChoice } from '../forms/Picker';
import { scopeText as text } from '../messages';

type ScopeType = Schemas['ScopeType'];

/** Names a scope. The server has no name for one that is deleted, or sends its id instead. */
export function scopeName(type: ScopeType, id?: string | null, name?: string | null): string {
  if (type === 'tenant') return text.types.tenant;
  if (name && name !== id) return name;
  return type === 'group' ? text.deletedGroup : text.deleted;
}

/** The fields that name what a legal hold or a retention policy covers. */
export function useScope(initial: ScopeType) {
  const [type, setType] = useState(initial);
  const [choice, setChoice] = useState<Choice | null>(null);
  const isItem = type === 'folder' || type === 'file';
  const kind = isItem ? 'share' : type;

  /** Returns the id of the scope, or nothing for the tenant. */
  const resolve = async (form: FormData): Promise<string | undefined> => {
    if (type === 'tenant') return undefined;
    const { id } = requireChoice(choice);
    if (!isItem) return id;
    const path = `/${formText(form, 'path').split('/').filter(Boolean).join('/')}`;
    const params = { path: { id }, query: { path } };
    const item = await unwrap(api.GET('/api/v1/shares/{id}/items', { params }));
    if (item.type !== type || path === '/') throw new UserError(text.wrongType(path, type));
    return item.id;
  };

  const fields = (
    <>
      <Select
        label={text.type}
        hint={text.hints[type]}
        options={optionsOf(text.types)}
        value={type}
        onChange={(event) => {
          setType(event.target.value as ScopeType);
          setChoice(null);
        }}
      />
      {kind !== 'tenant' && (
        <Picker
          key={type}
          label={text.types[kind]}
          only={kind}
          withLeavers
          value={choice}
          onChange={setChoice}
        />
      )}
      {isItem && choice && (
        <TextField name="path" label={text.path} placeholder={text.pathExample} required />
      )}
    </>
  );
  return { type, isChosen: choice !== null, resolve, fields };
}
