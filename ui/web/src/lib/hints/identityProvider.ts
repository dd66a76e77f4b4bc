import type { Hints } from "./hint";

export const identityProvider: Hints = {
  issuer: "The address of the provider, exactly as the provider writes it.",
  client_id: "The name under which rscaler is registered at the provider.",
  client_secret: "The secret of that registration. A public client has none.",
  groups: "People get the roles of the groups on the right. People who are in none of these groups cannot log in.",
  scopes:
    "The scopes to request besides openid. If empty, profile and email. Dex and Okta also need groups; Google refuses it.",
  user_claim:
    "The claim that names a person in the audit log. If the claim is missing, sub is used. For Entra ID: preferred_username.",
  groups_claim:
    "The claim that lists the groups of a person. Write a nested claim with dots: realm_access.roles. For Google: hd, the domain.",
  ca: { label: "Certificates to trust", hint: "As PEM. If empty, the certificates that the system trusts." },
};
