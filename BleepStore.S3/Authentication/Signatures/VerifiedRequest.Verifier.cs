using System.Text;
using BleepStore.S3.Authentication.Forms;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

internal sealed partial class VerifiedRequest
{
    /// <summary>Authenticates requests and throws AWS-compatible errors. This is the only way to create a <see cref="VerifiedRequest"/>. Thread-safe.</summary>
    public sealed partial class Verifier(ICredentialLookup credentials, AuthOptions options, TimeProvider time)
    {
        // The signature of a form upload covers the POST policy, not the file content.
        private static readonly PayloadMode FormPayload = new PayloadMode.Unsigned();
        private const string SessionTokenName = "x-amz-security-token";
        private const string AclHeader = "x-amz-acl";

        private readonly SigningKeyCache _signingKeys = new();

        /// <summary>Authenticates a request without reading its body.</summary>
        /// <exception cref="S3Exception">Authentication failed.</exception>
        public ValueTask<VerifiedRequest> VerifyAsync(IncomingRequest request, CancellationToken cancellationToken) =>
            request.Dialect.IsMinio && request.Headers.ContainsKey(AclHeader)
                ? VerifyWithOptionalAclAsync(request, cancellationToken)
                : VerifyEitherQueryAsync(request, cancellationToken);

        // MinIO accepts an x-amz-acl header that the signature does not cover. Such a request continues without the header, so the holder
        // of a presigned URL cannot choose the ACL.
        private async ValueTask<VerifiedRequest> VerifyWithOptionalAclAsync(
            IncomingRequest request,
            CancellationToken cancellationToken
        )
        {
            try
            {
                return await VerifyEitherQueryAsync(request, cancellationToken);
            }
            catch (S3Exception first)
                when (first.Error.Status == StatusCodes.Status403Forbidden
                    && !request.PromotedHeaders.Contains(AclHeader)
                )
            {
                try
                {
                    return await VerifyEitherQueryAsync(
                        PresignedHeaders.Without(request, AclHeader),
                        cancellationToken
                    );
                }
                catch (S3Exception)
                {
                    throw first;
                }
            }
        }

        private ValueTask<VerifiedRequest> VerifyEitherQueryAsync(
            IncomingRequest request,
            CancellationToken cancellationToken
        ) =>
            request.Query.WithLiteralPlus is { } query
                ? VerifyEitherAsync(request, request with { Query = query }, cancellationToken)
                : VerifyCoreAsync(request, cancellationToken);

        // A '+' in a query can be a space (form encoding) or a literal plus (RFC 3986), and proxies produce both. Use the interpretation that matches
        // the signature.
        private async ValueTask<VerifiedRequest> VerifyEitherAsync(
            IncomingRequest request,
            IncomingRequest withLiteralPlus,
            CancellationToken cancellationToken
        )
        {
            try
            {
                return await VerifyCoreAsync(request, cancellationToken);
            }
            catch (S3Exception first)
            {
                try
                {
                    return await VerifyCoreAsync(withLiteralPlus, cancellationToken);
                }
                catch (S3Exception)
                {
                    throw first;
                }
            }
        }

        private ValueTask<VerifiedRequest> VerifyCoreAsync(IncomingRequest request, CancellationToken cancellationToken)
        {
            var mechanism = AuthMechanisms.Detect(request, options.SignatureV2);
            var token = FindSessionToken(request, mechanism);
            return mechanism switch
            {
                AuthMechanism.V4Header => VerifyV4Async(
                    request,
                    SignatureV4Header.Parse(request, options.Region, time.GetUtcNow()),
                    PayloadDeclaration.ForSignedHeader(request),
                    token,
                    cancellationToken
                ),
                AuthMechanism.V4Query => VerifyV4Async(
                    request,
                    SignatureV4Query.Parse(request, options.Region, time.GetUtcNow()),
                    payload: null,
                    token,
                    cancellationToken
                ),
                AuthMechanism.V2Header => VerifyV2Async(
                    request,
                    SignatureV2.ParseHeader(request, time.GetUtcNow()),
                    token,
                    cancellationToken
                ),
                AuthMechanism.V2Query => VerifyV2Async(
                    request,
                    SignatureV2.ParseQuery(request, time.GetUtcNow()),
                    token,
                    cancellationToken
                ),
                _ => ValueTask.FromResult(Anonymous(request)),
            };
        }

        /// <summary>
        /// Verifies a form upload's signature and policy, and returns the equivalent PUT request. A form with no signature fields is anonymous and
        /// has no POST policy.
        /// </summary>
        /// <param name="form">The form, read up to the start of the file.</param>
        /// <exception cref="S3Exception">The form is invalid or violates its policy.</exception>
        public async ValueTask<VerifiedRequest> VerifyFormAsync(
            VerifiedRequest request,
            PostForm form,
            CancellationToken cancellationToken
        )
        {
            try
            {
                var signer = await VerifySignerAsync(request, form.Signature, cancellationToken);
                return CheckForm(request, form, signer);
            }
            catch (S3Exception e)
            {
                var key = form.Signature.Credential is { } scope
                    ? ClaimedKey.FromScope(scope)
                    : form.Signature.AccessKey;
                throw new S3Exception(e.Error with { FormKey = key }, e);
            }
        }

        private VerifiedRequest CheckForm(VerifiedRequest request, PostForm form, Signer? signer)
        {
            // Report a missing object key before evaluating the policy.
            var put = FormRequest.Create(request.Incoming, form);
            var length = ContentLengthRange.Any;
            if (signer is not null)
            {
                var policy = PostPolicy.Parse(form.Find("policy")!);
                policy.Check(request.Bucket ?? "", form, time.GetUtcNow());
                length = policy.Length;
            }

            return new VerifiedRequest(put, signer, FormPayload, isPresigned: false, time.GetUtcNow())
            {
                Upload = new FormUpload(length, form.EstimatedBytes, form.Signature.IsV4)
                {
                    Date = form.Signature.Date,
                },
            };
        }

        /// <summary>Verifies the signature of a form's policy without evaluating its conditions. Returns null for an unsigned form.</summary>
        /// <exception cref="S3Exception">Authentication failed.</exception>
        public async ValueTask<Signer?> VerifySignerAsync(
            VerifiedRequest request,
            FormSignature form,
            CancellationToken cancellationToken
        )
        {
            if (request.Caller is not Caller.Anonymous)
            {
                throw new S3Exception(
                    S3Errors.InvalidArgument.WithMessage(
                        "Only one auth mechanism allowed; the form or the request may be signed, not both"
                    )
                );
            }

            form = form.Validate(options.SignatureV2);
            if (!form.IsSigned)
            {
                return null;
            }

            var policy = Encoding.UTF8.GetBytes(form.Policy!);
            Credential credential;
            bool matches;
            if (form.IsV4)
            {
                var scope = form.Scope(options.Region);
                credential = await GetActiveAsync(
                    request.Incoming,
                    scope.AccessKey,
                    form.SecurityToken,
                    cancellationToken
                );
                var signingKey = GetSigningKey(credential, scope);
                matches = SignatureV4.Matches(signingKey.Span, policy, form.Signature);
            }
            else
            {
                credential = await GetActiveAsync(
                    request.Incoming,
                    form.AccessKey!,
                    form.SecurityToken,
                    cancellationToken
                );
                matches = SignatureV2.Matches(credential.Secret, policy, form.Signature!);
            }

            if (!matches)
            {
                var mismatch = SignatureV4.Mismatch(credential.AccessKey, policy, form.Signature!);
                throw new S3Exception(mismatch.WithCause(MismatchCauses.ForForm(credential)));
            }

            credential.RecordUse(request.Incoming, time.GetUtcNow());
            return new Signer(credential, form.SecurityToken);
        }

        /// <summary>
        /// Derives a GET request for another bucket or object from an authenticated request. The new request has the same caller. For
        /// example, an archive download derives one request per object and authorizes each one separately.
        /// </summary>
        /// <param name="request">The original, authenticated request.</param>
        public static VerifiedRequest ForObject(
            VerifiedRequest request,
            string? bucket,
            string? key,
            S3Query? query = null
        ) =>
            new(
                request.Incoming with
                {
                    Method = HttpMethods.Get,
                    Query = query ?? S3Query.Empty,
                    Bucket = bucket,
                    Key = key,
                    Body = Stream.Null,
                    ContentLength = 0,
                },
                request.Signer,
                FormPayload,
                request.IsPresigned,
                request.VerifiedAt
            )
            {
                BatchBudget = request.BatchBudget,
            };

        /// <summary>Creates a request that the server makes itself, on behalf of a rule's author or for a policy check.</summary>
        public static VerifiedRequest ForAuthor(IncomingRequest request, Caller author, DateTimeOffset now) =>
            new(request, signer: null, FormPayload, isPresigned: false, now) { Caller = author };

        /// <summary>
        /// Looks up the credential of a request in progress again, and returns the request with the current caller. The request's time
        /// limit is not checked again.
        /// </summary>
        /// <exception cref="S3Exception">The credential has been revoked or has expired.</exception>
        public async ValueTask<VerifiedRequest> RefreshAsync(
            VerifiedRequest request,
            CancellationToken cancellationToken
        )
        {
            if (request.Signer is not { } signer)
            {
                return request;
            }

            var current = await RefreshAsync(signer, cancellationToken);
            if (ReferenceEquals(current.Credential, signer.Credential))
            {
                return request;
            }

            return new VerifiedRequest(
                request.Incoming,
                current,
                request.Payload,
                request.IsPresigned,
                request.VerifiedAt
            )
            {
                Upload = request.Upload,
            };
        }

        /// <summary>Returns the current state of a credential.</summary>
        /// <exception cref="S3Exception">The credential was disabled or deleted, has expired, or has another secret or owner.</exception>
        public async ValueTask<Signer> RefreshAsync(Signer signer, CancellationToken cancellationToken) =>
            await FindAsync(signer.Credential.AccessKey, signer.SessionToken, cancellationToken)
                is { Active: true } current
            && signer.IsSameAs(current)
                ? signer with
                {
                    Credential = current,
                }
                : throw await RevokedAsync(signer, cancellationToken);

        private async ValueTask<S3Exception> RevokedAsync(Signer signer, CancellationToken cancellationToken)
        {
            var accessKey = signer.Credential.AccessKey;
            var reason = await credentials.FindRejectionCauseAsync(accessKey, signer.SessionToken, cancellationToken)
                ?? "Its secret or owner changed.";
            return new S3Exception(
                S3Errors
                    .InvalidAccessKeyId.With("AWSAccessKeyId", accessKey)
                    .WithCause($"The credential was revoked while the request was in progress. {reason}")
            );
        }

        private ValueTask<Credential?> FindAsync(
            string accessKey,
            string? token,
            CancellationToken cancellationToken
        ) =>
            token is null
                ? credentials.FindAsync(accessKey, cancellationToken)
                : credentials.FindSessionAsync(accessKey, token, cancellationToken);

        private async ValueTask<VerifiedRequest> VerifyV4Async(
            IncomingRequest request,
            SignatureV4Claim claim,
            PayloadDeclaration? payload,
            string? token,
            CancellationToken cancellationToken
        )
        {
            SignedHeaderList.Check(request, claim.SignedHeaders.Span, claim.IsPresigned);

            // For a presigned URL, parse x-amz-content-sha256 only after checking the signed header list. If x-amz-content-sha256 is both
            // unsigned and invalid, the client then gets the error for an unsigned header.
            var declared = payload ?? PayloadDeclaration.ForPresigned(request);
            var credential = await GetActiveAsync(request, claim.Credential.AccessKey, token, cancellationToken);
            var signingKey =
                request.IsLocalCommand && credential.IsRoot
                    ? GetLocalKey(claim.Credential)
                    : GetSigningKey(credential, claim.Credential);
            SignatureV4.Check(request, claim, declared.Text, credential, signingKey, options.AcceptsUnsortedValues);
            var now = time.GetUtcNow();
            credential.RecordUse(request, now);
            return new VerifiedRequest(
                request,
                new Signer(credential, token),
                declared.ToMode(claim, signingKey),
                claim.IsPresigned,
                now
            )
            {
                SignedRegion = GetRegion(claim.Credential),
            };
        }

        // Avoids an allocation for the usual region.
        private string GetRegion(CredentialScope scope) =>
            scope.Region.SequenceEqual(options.Region.Name) ? options.Region.Name : scope.Region.ToString();

        private static ReadOnlyMemory<byte> GetLocalKey(CredentialScope scope) =>
            SigningKeyCache.Derive(
                LocalCommandFeature.SigningSecret,
                scope.Date,
                scope.Region,
                CredentialScope.Service
            );

        private ReadOnlyMemory<byte> GetSigningKey(Credential credential, CredentialScope scope) =>
            _signingKeys.Get(credential, scope.Date, GetRegion(scope), CredentialScope.Service);

        private async ValueTask<VerifiedRequest> VerifyV2Async(
            IncomingRequest request,
            SignatureV2Claim claim,
            string? token,
            CancellationToken cancellationToken
        )
        {
            var credential = await GetActiveAsync(request, claim.AccessKey, token, cancellationToken);
            SignatureV2.Check(request, claim, credential);
            var now = time.GetUtcNow();
            credential.RecordUse(request, now);
            var payload = PayloadDeclaration.ForV2OrAnonymous(request, claim.IsPresigned);

            // SigV2 Authorization headers are accepted only if auth.signature_v2 is "all". Check this after verifying the signature, so
            // that an invalid signature gets SignatureDoesNotMatch, as it does in the AWS regions that support SigV2.
            if (!claim.IsPresigned && options.SignatureV2 != SignatureV2Mode.All)
            {
                throw AuthMechanisms.V2NotAllowed(options.SignatureV2);
            }

            // Version 2 does not sign parameters such as prefix, so a link that lists one folder could list the whole bucket.
            if (request.Key is null && options.SignatureV2 != SignatureV2Mode.All)
            {
                throw AuthMechanisms.V2NotAllowed(options.SignatureV2, " in a URL that names no object");
            }

            return new VerifiedRequest(
                request,
                new Signer(credential, token),
                payload.ToMode(),
                claim.IsPresigned,
                now
            );
        }

        private async ValueTask<Credential> GetActiveAsync(
            IncomingRequest request,
            string accessKey,
            string? token,
            CancellationToken cancellationToken
        )
        {
            var credential = await FindAsync(accessKey, token, cancellationToken);
            if (credential is not { Active: true })
            {
                var cause = await credentials.FindRejectionCauseAsync(accessKey, token, cancellationToken);
                throw new S3Exception(
                    S3Errors.InvalidAccessKeyId.With("AWSAccessKeyId", accessKey) with
                    {
                        Cause = cause,
                    }
                );
            }

            // The default secret is publicly known, so check the client on every request. Checking the listen address at startup is
            // not enough, because a reverse proxy can expose a loopback listener to remote clients.
            if (credential.HasDefaultSecret && !options.AllowDefaultCredentials && request.Origin != ClientOrigin.Local)
            {
                throw new S3Exception(
                    S3Errors.AccessDenied.WithMessage(
                        $"The default credentials are accepted only from loopback clients on the server's host. {LocalClients.Explain(request.Origin)} "
                            + "Set auth.access_key and auth.secret_key on the server."
                    )
                );
            }

            return credential;
        }

        private VerifiedRequest Anonymous(IncomingRequest request)
        {
            var payload = PayloadDeclaration.ForV2OrAnonymous(request, isPresigned: false);
            return new VerifiedRequest(request, signer: null, payload.ToMode(), isPresigned: false, time.GetUtcNow());
        }

        // A session token is allowed only on a signed request. It may appear only once: in a header, or in the query of a presigned URL.
        private static string? FindSessionToken(IncomingRequest request, AuthMechanism mechanism)
        {
            string? token = null;
            if (request.Headers.TryGetValue(SessionTokenName, out var header))
            {
                token = header.Count == 1 ? header[0] : throw MisplacedToken();
            }

            foreach (var parameter in request.Query.Parameters)
            {
                if (parameter.Name.Equals(SessionTokenName, StringComparison.OrdinalIgnoreCase))
                {
                    var isSigned = mechanism is AuthMechanism.V4Query or AuthMechanism.V2Query;
                    token = isSigned && token is null ? parameter.Value : throw MisplacedToken();
                }
            }

            return token is null || mechanism != AuthMechanism.None ? token : throw MisplacedToken();
        }

        private static S3Exception MisplacedToken() =>
            new(
                S3Errors.InvalidToken.WithCause(
                    "A session token must appear once: in a header of a signed request, or in the query of a presigned URL."
                )
            );
    }
}
