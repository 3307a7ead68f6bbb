import './brand.css';

import { useQuery } from '@tanstack/react-query';
import { ImageUp } from 'lucide-react';
import { useRef, useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { ApiError, errorMessage, UserError } from '../api/errors';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Field, TextField } from '../components/Field';
import { Loaded } from '../components/States';
import { toastError } from '../components/Toast';
import { type Dialogs, EditDialog, InlineForm, Section } from '../forms/Forms';
import { formOptional } from '../forms/values';
import { brandText as text } from '../messages';

type Brand = Schemas['Brand'];

interface Owner {
  type: 'tenants' | 'partners';
  id: string;
}

const LOGO_BYTES_MAX = 2 << 20;
const PRODUCT_COLOR = '#1f5bd8';
const refreshes = ['brand', 'tenant', 'organizations', 'checklist'];

const fetchBrand = ({ type, id }: Owner) =>
  unwrap(api.GET(`/api/v1/admin/${type}/{id}/brand`, { params: { path: { id } } }));

function explain(error: unknown): unknown {
  const body = error instanceof ApiError ? error.body : undefined;
  if (body?.error.reason === 'low_contrast') {
    return new UserError(text.tooLight(String(body.error.params?.suggestion)));
  }
  const field = Array.isArray(body?.detail) && body.detail[0]?.loc.at(-1);
  if (field === 'color') return new UserError(text.notAColor);
  return field === 'logo' ? new UserError(text.notAnImage) : error;
}

async function save({ type, id }: Owner, saved: Brand, form: FormData): Promise<void> {
  const body: Schemas['PatchBrand'] = {};
  for (const part of ['name', 'logo', 'color'] as const) {
    const value = formOptional(form, part) ?? null;
    if (value !== saved[part]) body[part] = value;
  }
  try {
    await api.PATCH(`/api/v1/admin/${type}/{id}/brand`, { params: { path: { id } }, body });
  } catch (error) {
    throw explain(error);
  }
}

/** Returns the file as a `data:` URL. */
async function readLogo(file: File): Promise<string> {
  if (file.type === 'image/svg+xml') throw new UserError(text.noSvg);
  if (file.size > LOGO_BYTES_MAX) throw new UserError(text.tooLarge);
  return new Promise((resolve, reject) => {
    const [reader, image] = [new FileReader(), new Image()];
    reader.onload = () => (image.src = reader.result as string);
    image.onload = () => resolve(image.src);
    reader.onerror = image.onerror = () => reject(new UserError(text.notAnImage));
    reader.readAsDataURL(file);
  });
}

function LogoField({ saved }: { saved: string }) {
  const [logo, setLogo] = useState(saved);
  const [error, setError] = useState<string>();
  const picker = useRef<HTMLInputElement>(null);
  const pick = (input: HTMLInputElement) => {
    const file = input.files?.[0];
    input.value = '';
    setError(undefined);
    if (file) readLogo(file).then(setLogo, (cause: unknown) => setError(errorMessage(cause)));
  };
  return (
    <div aria-live="polite">
      <Field label={text.logo} hint={text.logoHint} error={error}>
        {(control) => (
          <div className="row wrap">
            <input type="hidden" name="logo" value={logo} />
            <input
              hidden
              id={control.id}
              ref={picker}
              type="file"
              accept="image/png,image/jpeg,image/gif,image/webp"
              onChange={(event) => pick(event.currentTarget)}
            />
            {logo && <img className="logo-preview" src={logo} alt={text.logo} />}
            <Button
              icon={ImageUp}
              aria-describedby={control['aria-describedby']}
              onClick={() => picker.current?.click()}
            >
              {text.chooseLogo}
            </Button>
            {logo && (
              <Button variant="ghost" onClick={() => setLogo('')}>
                {text.removeLogo}
              </Button>
            )}
          </div>
        )}
      </Field>
    </div>
  );
}

function ColorField({ brand }: { brand: Brand }) {
  const [typed, setTyped] = useState<string>();
  // Once it is saved, the field follows the server again.
  const [seen, setSeen] = useState(brand.color);
  if (seen !== brand.color) {
    setSeen(brand.color);
    const plain = (value?: string | null) => (value ?? '').trim().replace('#', '').toLowerCase();
    if ([plain(seen), plain(brand.color)].includes(plain(typed))) setTyped(undefined);
  }
  const color = typed ?? brand.color ?? '';
  const digits = /^#?([\da-f]{6})$/i.exec(color.trim())?.[1];
  const dark = color.toLowerCase() === brand.color && brand.dark?.accent;
  return (
    <Field label={text.color} hint={dark ? text.darkShade(dark) : text.colorHint}>
      {(control) => (
        <div className="row color-field">
          <input
            type="color"
            className="input"
            aria-label={text.pickColor}
            value={digits ? `#${digits}` : (brand.color ?? PRODUCT_COLOR)}
            onChange={(event) => setTyped(event.target.value)}
          />
          <input
            {...control}
            name="color"
            autoComplete="off"
            spellCheck={false}
            placeholder={PRODUCT_COLOR}
            value={color}
            onChange={(event) => setTyped(event.target.value)}
          />
        </div>
      )}
    </Field>
  );
}

function BrandFields({ brand }: { brand: Brand }) {
  return (
    <>
      <TextField name="name" label={text.name} defaultValue={brand.name ?? ''} maxLength={255} />
      <LogoField key={brand.logo} saved={brand.logo ?? ''} />
      <ColorField brand={brand} />
    </>
  );
}

export function CompanyBrand() {
  const owner: Owner = { type: 'tenants', id: useMe().tenant_id };
  const query = useQuery({
    queryKey: ['brand', owner.id],
    queryFn: () => fetchBrand(owner),
    gcTime: 0,
  });
  return (
    <Section card title={text.title} description={text.description}>
      <Loaded query={query}>
        {(brand) => (
          <InlineForm
            saved={{ name: brand.name }}
            refreshes={refreshes}
            onSubmit={(form) => save(owner, brand, form)}
          >
            <BrandFields brand={brand} />
          </InlineForm>
        )}
      </Loaded>
    </Section>
  );
}

export function editBrand(dialogs: Dialogs, owner: Owner): void {
  const isPreset = owner.type === 'partners';
  const open = (brand: Brand) =>
    dialogs.open((onClose) => (
      <EditDialog
        title={isPreset ? text.preset : text.edit}
        {...{ refreshes, onClose }}
        onSubmit={(form) => save(owner, brand, form)}
      >
        <p className="muted">{isPreset ? text.presetHint : text.description}</p>
        <BrandFields brand={brand} />
      </EditDialog>
    ));
  fetchBrand(owner).then(open, toastError);
}
